import EmbeddedStore
import Logging
import SansIO

extension StoreIntegrity {
    /// What the operator of a single node does about corruption.
    static let remedy: String =
        "With the node stopped, 'busbar store check' shows what is lost, and 'busbar store repair' keeps all readable data"

    /// The record of a node's store, which logs each finding with its remedy.
    static func logging(_ configuration: NodeConfiguration, to log: Logger) -> StoreIntegrity {
        let remedy = configuration.cellMembers == nil ? remedy : "a copy of an intact member's store will replace it"
        return StoreIntegrity(directory: configuration.store.directory) { event in
            switch event {
            case .found(let finding):
                log.critical(
                    "the store is corrupt",
                    metadata: ["file": "\(finding.file)", "detail": "\(finding.detail)", "remedy": "\(remedy)"]
                )
            case .failed(let error):
                log.error("an integrity check of the store failed", metadata: ["error": "\(error)"])
            }
        }
    }
}

extension MetricsPage {
    mutating func add(_ status: StoreIntegrity.Status) {
        single("busbar_store_corrupt_files", status.findings.count)
        single("busbar_store_scrubbed_bytes_total", status.scrubbedBytes)
        single("busbar_store_scrubs_total", status.completedScrubs)
        single("busbar_store_scrub_failing", status.scrubError == nil ? 0 : 1)
    }
}
