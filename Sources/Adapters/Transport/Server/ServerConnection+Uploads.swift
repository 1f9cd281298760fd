import HTTP2
import SansIO
import Synchronization

extension HTTPServerConfiguration {
    /// The limit for the body of a request.
    package func bodyLimit(_ method: String, _ target: String) -> Int {
        uploadRoutes.match(method, target) ? max(maximumBodyBytes, maximumUploadBytes) : maximumBodyBytes
    }
}

extension ServerConnection {
    /// The budget of a body beyond the ordinary limit. Uploads therefore take no memory from other requests.
    func uploadBudget(_ fields: [HTTPField]) -> ByteBudget {
        let name: String? = headerProxies?.clientName(in: fields)
        let owner: UInt64 =
            provenAccount(of: fields, from: name) ?? UInt64(truncatingIfNeeded: (name ?? client?.key)?.hashValue ?? 0)
        return shard.limits.budgets.withLock { $0.uploads }.part(
            owner,
            limit: Upload.bufferBytes,
            assured: Upload.bufferBytes / 2
        )
    }
}
