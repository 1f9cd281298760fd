import Foundation
import TestSupport
import Testing

extension LightNodeTests {
    /// What runs nodes: systemd, Docker Compose and Kubernetes. None of them is needed here.
    @Suite struct ContainerTests {
        @Test func systemdHearsHowTheNodeIs() async throws {
            expectSuccess(try await runWithOwnNodes("service_manager.py"))
        }

        @Test func theFilesForContainersWork() async throws {
            expectSuccess(try await runWithOwnNodes("containers.py", [try Tools.aws().path], within: 600))
        }

        @Test func aSupervisedNodeIsRestarted() async throws {
            expectSuccess(try await runWithOwnNodes("supervised_node.py"))
        }

        @Test(.enabled(if: Tools.helm != nil, "no Helm: install micromamba"))
        func theChartRendersTheManifestsAndRefusesBadValues() async throws {
            expectSuccess(try await runWithOwnNodes("chart_values.py", [try #require(Tools.helm)]))
        }

        @Test(
            .long,
            .needsNetworkNamespaces,
            .enabled(if: !TestScale.isLong || Tools.kubernetesAPIServer != nil, "no Kubernetes: install micromamba")
        )
        func theChartInstallsAndUpgrades() async throws {
            let programs = [try #require(Tools.helm), try #require(Tools.kubernetesAPIServer)]
            expectSuccess(try await runWithOwnNodes("chart_install.py", programs, within: 1200))
        }

        @Test(.enabled(if: Tools.helm != nil, "no Helm: install micromamba"))
        func aReleaseStopsAtAFailureAndRecordsWhatItSkipped() async throws {
            expectSuccess(try await runWithOwnNodes("release_command.py"))
        }

        /// The alerts fire when they should, as Prometheus' own tool finds.
        @Test(.enabled(if: Tools.promtool != nil, "no promtool: deploy/test installs one"))
        func prometheusUnderstandsTheAlerts() async throws {
            let promtool = try #require(Tools.promtool)
            let cases = Tools.scripts.appendingPathComponent("alerts.yaml").path
            try await onThread {
                let rules = Tools.root.appendingPathComponent("deploy/monitoring/alerts.yaml").path
                for arguments in [["check", "rules", rules], ["test", "rules", cases]] {
                    expectSuccess(try ChildProcess(promtool, arguments).wait(within: 60))
                }
            }
        }
    }
}
