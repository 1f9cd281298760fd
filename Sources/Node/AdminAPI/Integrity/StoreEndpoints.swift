import EmbeddedStore

/// `GET /store` tells the known corruption of this node's store, and `POST /store/scrub` starts a scrub. Each member of a cell answers
/// for its own store.
package struct StoreEndpoints {
    package let integrity: StoreIntegrity

    package init(integrity: StoreIntegrity) {
        self.integrity = integrity
    }

    package func serve(_ routes: AdminDispatcher) {
        routes.serve(\.store) { $1.send(view(scrub: nil)) }
        routes.serve(\.scrub) { _, reply in
            guard let number = integrity.requestScrub() else {
                return reply.refuse("the store of this node is not open at the moment", status: 409)
            }
            reply.send(view(scrub: Int(number)))
        }
    }

    /// Scrubs are numbered for each run of the program, and a member of a cell restarts when it heals.
    private static let run: String = String(UInt64.random(in: .min ... .max), radix: 16)

    private func view(scrub: Int?) -> StoreView {
        let status = integrity.status
        let (found, last) = (
            status.findings.map { StoreView.Corruption(file: $0.file, detail: $0.detail) }, Int(status.lastScrub)
        )
        return StoreView(corruption: found, run: Self.run, lastScrub: last, scrubError: status.scrubError, scrub: scrub)
    }
}
