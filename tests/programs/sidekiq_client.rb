# What sidekiq_test.py does through Sidekiq's own interface: push <class> <arguments as JSON>...,
# with a job for each list of arguments, schedule, whose jobs are due one by one, or stats.

require "json"
require "sidekiq/api"
require_relative "sidekiq_jobs"

Sidekiq.logger.level = Logger::WARN
command, name, *rest = ARGV
case command
when "push"
  Sidekiq::Client.push_bulk("class" => name, "args" => rest.map { |job| JSON.parse(job) })
when "schedule"
  rest.each.with_index(1) do |job, number|
    Object.const_get(name).perform_in(0.02 * number, *JSON.parse(job))
  end
when "stats"
  stats = Sidekiq::Stats.new
  puts JSON.generate(
    processed: stats.processed,
    failed: stats.failed,
    queues: stats.queues,
    retries: Sidekiq::RetrySet.new.size,
    scheduled: Sidekiq::ScheduledSet.new.size,
    processes: Sidekiq::ProcessSet.new.size
  )
end
