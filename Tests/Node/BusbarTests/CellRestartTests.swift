import Testing

@testable import NodeSupport

@Suite struct CellRestartTests {
    @Test func aReplacedProgramIsStartedFromItsPath() {
        #expect(CellRestart.program(of: "/usr/bin/busbar") == "/usr/bin/busbar")
        #expect(CellRestart.program(of: "/usr/bin/busbar (deleted)") == "/usr/bin/busbar")
    }
}
