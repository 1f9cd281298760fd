import Testing

@testable import AdminAPI

@Suite struct OperatorSessionsTests {
    private let start = ContinuousClock.now

    @Test func aSessionEndsAfterItsLifetime() {
        var sessions = OperatorSessions(lifetime: .seconds(60))
        let id = sessions.begin(authorization: "a", now: start)
        #expect(sessions.authorization(of: id, now: start + .seconds(59)) == "a")
        #expect(sessions.authorization(of: id, now: start + .seconds(60)) == nil)
        #expect(sessions.authorization(of: "", now: start) == nil)
    }

    @Test func aUserDisplacesOnlyItsOwnSessions() {
        var sessions = OperatorSessions(lifetime: .seconds(60))
        let quiet = sessions.begin(authorization: "a", now: start)
        let busy = (0..<2_000).map { _ in sessions.begin(authorization: "b", now: start) }
        #expect(sessions.authorization(of: quiet, now: start) == "a")
        #expect(sessions.authorization(of: busy[0], now: start) == nil)
    }
}
