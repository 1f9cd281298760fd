import Logging
import NodeSupport
import RootKeys

extension StoreKeyCache {
    /// Gets the key of a single node before its store is opened, so that a wrong root key changes no file.
    package func unlock(storeIn directory: String, log: Logger) async throws {
        // Opening the store creates a missing one or reports its corruption, and the row is read again then.
        follow(try? WrappedStoreKey.read(in: directory))
        _ = try await Self.waitingForHolder(log: log) { try await key() }
    }

    /// Repeats a step of the start while the holder of the root key is unavailable.
    package static func waitingForHolder<Value>(log: Logger, _ step: () async throws -> Value) async throws -> Value {
        let extending = ServiceManager.own.extendTime()
        defer { extending?.cancel() }
        var isAnnounced = false
        while true {
            do { return try await step() } catch let failure as RootKeyFailure where failure.isTemporary {
                if !isAnnounced { announceWait(for: failure, log: log) }
                isAnnounced = true
                try await Task.sleep(for: retryInterval)
            }
        }
    }

    package static func announceWait(for failure: RootKeyFailure, log: Logger) {
        log.warning("waiting for the root key", metadata: ["reason": "\(failure)"])
        ServiceManager.own.show("waiting for the root key")
    }

    /// What `busbar doctor` reports in every role.
    package func findings(of node: String) -> [Finding] {
        let status = status
        // A member without the key is reported as unfit.
        guard status.key != nil else { return [] }
        if let failure = status.failure {
            let remedy =
                "Do not restart it. Restore the key, or configure a new one and run `busbar encryption rotate`."
            return [Finding(.error, "rootKey", node, "it could not restart: \(failure)", remedy: remedy)]
        }
        guard status.usesPreviousKey else { return [] }
        let problem = "only one of its previousRootKeys opens the store"
        return [Finding(.warning, "rootKey", node, problem, remedy: "Run `busbar encryption rotate`.")]
    }

    package func addMetrics(to page: inout MetricsPage) {
        let status = status
        page.single("busbar_root_key_calls_total", status.calls)
        page.family("busbar_root_key_usable")
        guard status.key != nil || status.failure != nil else { return }
        page.sample("busbar_root_key_usable", [], status.failure == nil ? 1 : 0)
    }
}
