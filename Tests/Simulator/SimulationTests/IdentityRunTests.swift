import TestSupport
import Testing
import TrustSimulation

@Suite struct IdentityRunTests {
    @Test func noRevokedKeyWorksAndNothingVanishes() {
        var figures: [String: Int] = [:]
        var violations: [String] = []
        for seed in TestScale.seeds(20, long: 2_000) {
            let run = IdentityRun(seed: seed)
            violations += run.violations
            figures.merge(run.figures, uniquingKeysWith: +)
        }
        #expect(violations.prefix(10) == [])
        let kinds = [
            "commands", "late commands", "earlier files", "dead secrets", "removed keys", "moves", "restores",
            "reused secrets", "suspended keys",
        ]
        #expect(kinds.filter { figures[$0] == nil } == [])
    }
}
