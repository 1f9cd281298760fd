import EmbeddedStore
import Logging
import NodeSettings

extension StoreIntegrity {
    /// What the operator of a single node does about corruption.
    package static let remedy: String =
        "With the node stopped, 'busbar store check' shows what is lost, and 'busbar store repair' keeps all readable data"

    /// The record of a node's store, which logs each finding with its remedy.
    package static func logging(_ configuration: NodeConfiguration, to log: Logger) -> StoreIntegrity {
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
