# The jobs of sidekiq_test.py.

require "sidekiq"

Redis.silence_deprecations = true if defined?(Redis) # Sidekiq 7 has another client

# How often, in seconds, the worker looks for scheduled jobs and retries.
options = Sidekiq::VERSION.to_i < 7 ? Sidekiq.options : Sidekiq.default_configuration
options[:poll_interval_average] = 0.2

# Sidekiq would delay its first poll and each retry by several random seconds.
if Sidekiq.server?
  require "sidekiq/job_retry"
  require "sidekiq/scheduled"
  [Sidekiq::JobRetry, Sidekiq::Scheduled::Poller].each do |part|
    part.define_method(:rand) { |*| 0 }
  end
end

# Sidekiq leaves its heartbeat running at the exit, so a last beat could register the process again.
module NoBeatWhileStopping
  def ❤
    super unless stopping?
  end
end

if Sidekiq.server?
  require "sidekiq/launcher"
  Sidekiq::Launcher.prepend(NoBeatWhileStopping)
end

class Append
  include Sidekiq::Worker

  def perform(list, value)
    Sidekiq.redis { |redis| redis.rpush(list, value) }
  end
end

# Fails once.
class Retried
  include Sidekiq::Worker
  sidekiq_retry_in { 1 }

  def perform(list)
    first = Sidekiq.redis { |redis| redis.incr("attempts") } == 1
    raise "the first attempt" if first

    Append.new.perform(list, "retried")
  end
end

class Endless
  include Sidekiq::Worker

  def perform(list)
    Append.new.perform(list, "begun")
    sleep
  end
end
