import Testing

extension LightNodeTests {
    /// Replays, the commands for archives, and those for dead letters.
    @Suite struct ReplayScriptTests {
        @Test func archivedEventsComeAgainAlsoAfterACrash() async throws {
            expectSuccess(try await runWithOwnNodes("replays.py"))
        }

        @Test func deadLettersGoToTheirTargetsAgainAlsoAfterACrash() async throws {
            expectSuccess(try await runWithOwnNodes("dead_letters.py"))
        }
    }
}
