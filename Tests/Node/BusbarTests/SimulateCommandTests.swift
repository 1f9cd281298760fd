import ArgumentParser
import Testing

@testable import busbar

@Suite struct SimulateCommandTests {
    private func refusal(_ words: String) -> String? {
        do { _ = try SimulateCommand.parse(words.split(separator: " ").map(String.init)) } catch {
            return SimulateCommand.message(for: error)
        }
        return nil
    }

    /// It throws if a checker finds a violation, or if the runs differ.
    @Test func theWorkloadTrustRunsTwiceAlike() async throws {
        try await SimulateCommand.parse(["--workload", "trust", "--seed", "4", "--hours", "2000", "--twice"]).run()
    }

    @Test func optionsWithoutAnEffectAreRefused() {
        #expect(refusal("--workload trust --faults crash,skew --trace") == nil)
        #expect(refusal("--workload trust --nodes 5")?.contains("takes no --nodes") == true)
        #expect(refusal("--workload trust --faults forge")?.contains("takes no forge; its faults are loss") == true)
        #expect(refusal("--workload trust --hours 0")?.contains("--hours must be above 0") == true)
        #expect(refusal("--workload cells --trace") == "--trace needs --workload trust.")
    }
}
