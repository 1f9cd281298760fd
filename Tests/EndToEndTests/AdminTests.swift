import Foundation
import Testing

extension ClientTests {
    @Suite struct AdminTests {
        @Test func theAdminAPIAuthenticatesItsCallers() async throws {
            expectSuccess(try await runWithCluster("admin_access.py", (1...3).map { "west/west-\($0)=111122223333" }))
        }

        @Test func aTenantCannotControlTheTerminal() async throws {
            try await withNode { node in expectSuccess(try node.run("terminal_output.py", [try Tools.busbar().path])) }
        }
    }
}
