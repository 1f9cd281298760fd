import Foundation
import Testing

@Suite struct PipeTests {
    @Test func theGuideWorksAndAPipePullsThroughACrash() async throws {
        expectSuccess(try await runWithOwnNodes("pipes_guide.py"))
    }

    @Test(.long) func pipesCrossCellsAndFollowMoves() async throws {
        expectSuccess(try await runWithOwnNodes("pipes_moves.py", within: 300))
    }

    @Test(.long) func aPipeKeepsItsOrderThroughAFailover() async throws {
        let nodes = (1...3).map { "west/west-\($0)=111122223333" }
        expectSuccess(try await runWithCluster("pipes_cell.py", nodes, within: 300))
    }
}
