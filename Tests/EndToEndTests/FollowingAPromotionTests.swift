import TestSupport
import Testing

@Suite struct FollowingAPromotionTests {
    @Test(.enabled(if: TestScale.isLong, "runs with --long"))
    func peersFindThePromotedCellAndStopTheFormerOne() async throws {
        let nodes = [
            "hub/hub-1=111122223333", "shop/shop-1=222233334444", "west/west-1=333344445555",
            "east/east-1=444455556666", "hub/hub-2=111122223333", "hub/hub-3=111122223333",
        ]
        expectSuccess(try await runWithCluster("succession.py", nodes, within: 400))
    }

    @Test(.enabled(if: TestScale.isLong, "runs with --long"))
    func aStaleCopyCatchesUpAndWarnsOfARetiredRootKey() async throws {
        expectSuccess(try await runWithCluster("stale_promotion.py", ["hub/hub-1=111122223333"], within: 400))
    }
}
