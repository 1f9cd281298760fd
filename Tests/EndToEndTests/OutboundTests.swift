import Testing

extension ClientTests {
    /// Busbar with a real proxy, the CloudEvents SDK, and botocore's reading of profiles.
    @Suite struct OutboundTests {
        private static let nodes = ["edge/edge-1=111122223333", "central/central-1=444455556666"]

        @Test(.enabled(if: Tools.tinyproxy != nil, "no tinyproxy: deploy/test unpacks one"))
        func targetsWorkersAndUplinksUseAProxy() async throws {
            let proxy = try #require(Tools.tinyproxy)
            expectSuccess(try await runWithCluster("egress_proxy.py", Self.nodes, with: [proxy]))
        }

        @Test(.enabled(if: Tools.cloudEventsPython != nil, "no CloudEvents SDK: deploy/test installs one"))
        func aCloudEventKeepsItsIDAndExtensions() async throws {
            let python = try #require(Tools.cloudEventsPython)
            expectSuccess(try await runWithCluster("cloud_events.py", Self.nodes, with: [python]))
        }

        @Test func profilesMeanTheSameAsForBotocore() async throws {
            expectSuccess(try await runWithCluster("aws_profiles.py", Self.nodes))
        }

        @Test func aRuntimeThatFailsInTrailersOrHangsLosesNoEvent() async throws {
            expectSuccess(try await runWithCluster("function_faults.py", Self.nodes))
        }
    }
}
