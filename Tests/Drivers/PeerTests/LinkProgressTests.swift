import SansIO
import Testing

@Suite struct LinkProgressTests {
    /// The second and the reason at which a request with a timeout of 10 s fails. Something arrives in each second before
    /// `silentFrom`, and the pongs of probes before `queuedUntil` come only then.
    private func end(silentFrom: Int = .max, queuedUntil: Int = 0, movesUntil: Int = 0) -> String {
        var (link, wait) = (LinkProgress(), LinkProgress.Wait(timeout: .seconds(10), began: .zero))
        var probes: UInt64 = 0
        for second in 1...5_000 {
            let now = Duration.seconds(second)
            if second < silentFrom { link.heard(at: now) }
            if second < silentFrom, second >= queuedUntil { link.answered(probe: probes, at: now) }
            guard second >= 10 else { continue }
            let verdict = link.judge(&wait, position: min(second, movesUntil), grace: .zero, now: now)
            if verdict == .stalled || verdict == .unanswered { return "\(verdict) at \(second)" }
            if verdict == .probe {
                probes += 1
                link.probed(at: now)
            }
        }
        return "never"
    }

    @Test func aRequestEndsWhenNeitherTheLinkNorThePeerMakesProgress() {
        #expect(end(silentFrom: 0) == "stalled at 10")
        #expect(end() == "unanswered at 13")
        #expect(end(queuedUntil: 300) == "unanswered at 311", "the peer gets its time after the arrival")
        #expect(end(silentFrom: 101, queuedUntil: 300) == "stalled at 110")
        #expect(end(movesUntil: 200) == "unanswered at 203")
        #expect(end(queuedUntil: .max) == "unanswered at 3610")
    }

    @Test func onlyALinkThatStaysSlowGetsMoreTime() {
        var link = LinkProgress()
        let allowances = [100, 30_000, 4_250, 4_250, 90_000, 90_000, 100].map { milliseconds in
            link.measured(roundTrip: .milliseconds(milliseconds))
            return link.allowance.milliseconds / 1_000
        }
        #expect(allowances == [0, 0, 32, 32, 32, 60, 0])
    }
}
