"""What judges the records of clients in the cluster tests, with the clients that keep them."""
