// Starts the page. This file sorts last, so everything that it calls is defined.

startLogin();
startInfo();
startCluster();
startLatencies();
startSlowCommands();
startSkippedKeys();
startChanges();
startKeys();
startServices();
