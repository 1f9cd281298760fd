import Foundation
import TestSupport
import Testing

extension ClientTests {
    @Suite struct AtRestTests {
        private static let nodes = (1...3).map { "west/west-\($0)=111122223333" }

        @Test func aConvertedStoreContainsNoPayload() async throws {
            expectSuccess(try await runWithCluster("at_rest.py", Self.nodes, with: ["node", "converted"], within: 240))
        }

        @Test(
            .enabled(if: TestScale.isLong, "runs with deploy/test --long"),
            arguments: [["node", "new"], ["cell", "new"], ["cell", "converted"]]
        )
        func noFileContainsAPayload(arguments: [String]) async throws {
            expectSuccess(try await runWithCluster("at_rest.py", Self.nodes, with: arguments, within: 360))
        }
    }
}
