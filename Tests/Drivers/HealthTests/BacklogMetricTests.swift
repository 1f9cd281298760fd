import Delivery
import EventModel
import MemoryPorts
import Metrics
import Router
import SansIO
import Testing

@testable import RouterTestSupport

@Suite struct BacklogMetricTests {
    private let health = HealthScene(listens: false)

    /// The greatest value of each minute that has one.
    private func maxima(_ metric: Metric, _ resource: MetricResource) -> [UInt64] {
        var found: [UInt64] = []
        let subject = resource.subject(of: HealthScene.account, in: "us-east-1")
        health.scene.router.metrics.values(of: metric, subject, from: .zero, to: health.scene.shard.now + .seconds(60))
        {
            found = ((try? $0.get()) ?? []).map { $0.value.maximum }
        }
        health.scene.shard.run()
        return found
    }

    @Test func aBacklogIsSampledForItsRuleBusAndAccountWhileItLasts() {
        health.route("other", to: HealthScene.hook + "2")
        health.script.always(Script.unavailable)
        health.put(3)
        health.wait(180)
        health.scene.restart()
        health.script.always(.delivered)
        health.wait(1_800)
        let samples = maxima(.backlog, .account)
        #expect(samples.starts(with: [6, 6]) && samples.count < 20)
        #expect(maxima(.backlog, .bus("default")) == samples)
        #expect(maxima(.backlog, .rule("r", bus: "default")).starts(with: [3, 3]))
        let ages = maxima(.backlogAge, .account)
        #expect(ages.count >= 2 && ages[1] == ages[0] + 60_000)
    }

    @Test func aRetryOnRequestEndsTheBacklogAtOnce() throws {
        health.script.always(Script.unavailable)
        health.put(3)
        health.wait(3_600)
        health.script.always(.delivered)
        try health.call("inspect:RetryRule", "'rule':'r'")
        health.wait(5)
        #expect(try health.summary() == [])
    }
}
