import TestSupport
import Testing

/// `deploy/test --soak` runs the whole soak test.
@Suite struct SoakTests {
    @Test func eachCheckFindsAPlantedViolation() async throws {
        expectSuccess(try await runWithOwnNodes("soak_planted.py"))
    }

    @Test(.enabled(if: TestScale.isLong, "runs with --long"), .needsMounts, .needsNetworkNamespaces)
    func aFewActionsWithFaultsLoseNothing() async throws {
        let arguments = ["--steps=3", "--seed=1", "--actions=move,restore,recreate"]
        expectSuccess(try await runWithOwnNodes("soak.py", arguments, within: 900))
    }

    @Test(
        .enabled(if: TestScale.isLong, "runs with --long"),
        .enabled(
            if: !TestScale.isLong || Tools.minio != nil && Tools.seaweedFS != nil,
            "no MinIO or SeaweedFS: set BUSBAR_MINIO and BUSBAR_SEAWEEDFS, or install micromamba"
        ),
        .needsMounts,
        .needsNetworkNamespaces,
        arguments: ["minio", "seaweedfs"]
    )
    func aDestroyedCellComesBackElsewhere(store: String) async throws {
        let program = try #require(store == "minio" ? Tools.minio : Tools.seaweedFS)
        let actions = "--actions=disaster:cell,disaster:followed"
        let arguments = ["--steps=2", "--seed=1", actions, "--bucket", store, program]
        expectSuccess(try await runWithOwnNodes("soak.py", arguments, within: 1_800))
    }
}
