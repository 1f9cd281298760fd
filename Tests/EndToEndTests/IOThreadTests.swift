import Testing

@Suite struct IOThreadTests {
    @Test func aNodeServesAlikeWithAnyNumberOfThreads() async throws {
        expectSuccess(try await runWithCluster("io_threads.py", ["west/west-1=*"]))
    }
}
