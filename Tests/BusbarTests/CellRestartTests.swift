import Testing

@testable import NodeRuntime

@Suite struct CellRestartTests {
    @Test func aReplacedProgramIsStartedFromItsPath() {
        #expect(CellRestart.program(of: "/usr/bin/busbar") == "/usr/bin/busbar")
        #expect(CellRestart.program(of: "/usr/bin/busbar (deleted)") == "/usr/bin/busbar")
    }
}
