import NodeSettings
import NodeSupport

/// `POST /config/reload`: reads the files of the node again, as SIGHUP does, and answers with what came of it.
package final class ReloadEndpoint {
    /// Starts a reload, and calls the completion on the shard; false when too many wait. Nil for a node without a file.
    package var run: ((_ consent: ReloadConsent, _ completion: @escaping (ReloadReport) -> Void) -> Bool)?
    /// The same for a reload that holds back harmful edits of the shared settings.
    package var start: ((_ completion: @escaping (ReloadReport) -> Void) -> Bool)? {
        run.map { run in { run(ReloadConsent(), $0) } }
    }
    /// The report of the last reload; nil before the first.
    package var last: ReloadReport?
    private let side: SideWork

    package init(side: SideWork) { self.side = side }

    package static let busy: AdminRefusal = AdminRefusal("too many reloads wait, or the node is stopping", status: 503)

    func serve(_ routes: AdminDispatcher) {
        routes.refuse(below: \.reload, ReloadInput.usage, status: 400)
        routes.serve(\.reload) { [self] input, reply in
            guard let run else {
                return reply.refuse("this node has no configuration file that it could read again", status: 404)
            }
            // With many users, the report has a line for each.
            let isQueued: Bool = run(input.consent) { [side] report in reply.send(on: side) { report.view } }
            guard isQueued else { throw Self.busy }
        }
    }
}
