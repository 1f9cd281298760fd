import TestSupport
import Testing

/// The contract of `docs/concepts/access.md`, for random chains of features. `BUSBAR_ACCESS_SEEDS` sets the number of seeds.
@Suite struct AccessChainTests {
    private static let batches = 8

    @Test(arguments: 0..<batches)
    func theMarkAppearsExactlyWhereTheContractAllowsIt(batch: Int) throws {
        let count = TestScale.count(96, long: 2_000, variable: "BUSBAR_ACCESS_SEEDS")
        for seed in stride(from: batch + 1, through: count, by: Self.batches) {
            try AccessRun(seed: UInt64(seed)).run()
        }
    }

    @Test(arguments: 0..<batches)
    func aRetainedBusHandsOutWhatTheContractAllows(batch: Int) throws {
        let count = TestScale.count(64, long: 2_000, variable: "BUSBAR_ACCESS_SEEDS")
        for seed in stride(from: batch + 1, through: count, by: Self.batches) {
            try RetainedAccessRun(seed: UInt64(seed)).run()
        }
    }
}
