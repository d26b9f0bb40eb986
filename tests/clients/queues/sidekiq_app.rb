# Sidekiq for queues_test.py, which describes the roles.
require "sidekiq"

$stdout.sync = true
eval(ENV.fetch("SETUP"))

class Job
  include Sidekiq::Worker

  def perform(number, _payload)
    print "done #{number}\n"
  end
end

if Sidekiq.server?
  Sidekiq.logger.level = Logger::WARN
elsif ARGV[0] == "work"
  exec("sidekiq", "--require", File.expand_path(__FILE__), "--concurrency", "4")
else
  (Integer(ARGV[1])...Integer(ARGV[2])).each do |number|
    Job.perform_async(number, "x" * 3000)
    puts "pushed #{number}"
  end
end
