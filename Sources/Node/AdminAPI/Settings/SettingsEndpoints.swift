import EventModel
import NIOCore
import NIOPosix
import NodeSettings
import NodeSupport
import Replication
import RootKeys
import SansIO

/// The routes of `busbar config get|set|unset|history` and `busbar backup enable|disable`, on a leader or a single node.
package struct SettingsEndpoints: Sendable {
    package typealias Read = @Sendable () async throws -> SettingsSnapshot
    /// Validates a command of an author, stores it, and puts it in force or begins the restart that does.
    /// A harmful one is refused unless it is confirmed.
    package typealias Write = @Sendable (SettingsCommand, String, _ isConfirmed: Bool) async throws -> SettingsOutcome
    /// Tells what a command would do; for nil, what a reload would do.
    package typealias Plan = @Sendable (SettingsCommand?) async throws -> ChangePlan
    package typealias AskMembers = @Sendable (BucketTrial) async throws -> [SettingsChangeView.Member]

    private let eventLoop: any EventLoop
    private let read: Read
    private let plan: Plan
    private let write: Write
    private let askMembers: AskMembers

    package init(
        on eventLoop: any EventLoop,
        read: @escaping Read,
        plan: @escaping Plan,
        write: @escaping Write,
        askMembers: @escaping AskMembers = { _ in [] }
    ) {
        self.eventLoop = eventLoop
        self.read = read
        self.plan = plan
        self.write = write
        self.askMembers = askMembers
    }

    /// For a development node, and for any other until it has started.
    static func refuse(_ routes: AdminDispatcher, on eventLoop: any EventLoop, with refusal: AdminRefusal) {
        routes.serve(\.process) { _, _ in throw refusal }
        SettingsEndpoints(on: eventLoop, read: { throw refusal }, plan: { _ in throw refusal }) { _, _, _ in
            throw refusal
        } askMembers: { _ in
            throw refusal
        }
        .serve(routes) { throw refusal }
    }

    /// Called on the shard. `storeKey` gives nil while the store is not encrypted.
    package func serve(_ routes: AdminDispatcher, storeKey: @escaping () throws -> StoreKey?) {
        routes.serve(\.settings) { name, reply in respond(reply) { try await settings(named: name) } }
        routes.serve(\.settingsHistory) { _, reply in respond(reply) { try await history() } }
        routes.serve(\.setSetting) { input, reply in
            guard let value = input.value else { throw AdminRefusal(SetInput.usage) }
            run(.set(name: input.name, value: value), isConfirmed: input.confirmed == true, reply)
        }
        routes.serve(\.unsetSetting) { run(.set(name: $0.name, value: nil), isConfirmed: $0.confirmed == true, $1) }
        routes.serve(\.previewSettings) { input, reply in
            // A member responds about its own files before this.
            guard input.overwriteFrom == nil else {
                throw AdminRefusal("only a member can overwrite its cell", status: 404)
            }
            let command: SettingsCommand? = try input.command()
            respond(reply) { PlanView(try await plan(command)) }
        }
        routes.serve(\.disableOffsite) { run(.disableOffsite, isConfirmed: false, $1) }
        routes.serve(\.enableOffsite) { input, reply in
            let request: OffsiteRequest = try Self.request(input)
            guard let key = try storeKey() else {
                throw AdminRefusal("the store is not encrypted: run `busbar encryption enable` first", status: 409)
            }
            let author: String = Self.author(reply.user)
            respond(reply) { try await enable(request, key: key, isForced: input.force == true, by: author) }
        }
    }

    private static func author(_ user: String?) -> String { user.map { "user \($0)" } ?? "an unauthenticated operator" }

    private static func request(_ input: EnableOffsiteInput) throws -> OffsiteRequest {
        var request: OffsiteRequest = OffsiteRequest(url: input.url)
        request.endpoint = input.endpoint
        request.region = input.region
        request.retentionDays = input.retentionDays
        request.intervalSeconds = input.intervalSeconds
        request.standby = input.standby
        guard input.accessKeyId != nil || input.secretAccessKey != nil || input.roots != nil else { return request }
        guard let id = input.accessKeyId, let secret = input.secretAccessKey,
            [id, secret].allSatisfy({ $0.wholeMatch(of: #/[!-~]{1,512}/#) != nil })
        else {
            throw AdminRefusal("credentials need an access key id and a secret, each of up to 512 ASCII characters")
        }
        guard input.roots?.utf8.count ?? 0 <= 32 << 10 else {
            throw AdminRefusal("the CAs exceed 32 KB: give only those of the bucket")
        }
        request.key = SealedBucketKey(id: id, secret: secret, roots: input.roots)
        return request
    }

    private func respond<Output>(_ reply: AdminReply<Output>, _ work: @escaping @Sendable () async throws -> Output) {
        eventLoop.makeFutureWithTask(work).assumeIsolated().whenComplete { result in
            switch result {
            case .success(let output): reply.send(output)
            case .failure(let refusal as SettingsRefusal): reply.refuse(refusal.description)
            case .failure(let error): reply.refuse(error)
            }
        }
    }

    private func run(_ command: SettingsCommand, isConfirmed: Bool, _ reply: AdminReply<SettingsChangeView>) {
        let author: String = Self.author(reply.user)
        respond(reply) { SettingsChangeView(try await write(command, author, isConfirmed)) }
    }

    private func settings(named name: String) async throws -> SettingsView {
        let snapshot: SettingsSnapshot = try await read()
        let entries: [SettingsView.Entry] = try snapshot.editor.settings(named: name, in: snapshot.state).map {
            SettingsView.Entry(name: $0.name, value: try JSONValue(parsing: $0.value ?? "null"))
        }
        return SettingsView(settings: entries, pending: snapshot.pending)
    }

    private func history() async throws -> SettingsHistoryView {
        let changes: [SettingsHistoryView.Change] = try await read().state.settingsHistory.map {
            .init(
                time: CivilTime($0.time).iso8601,
                author: $0.author,
                name: $0.name,
                before: $0.before,
                after: $0.after
            )
        }
        return SettingsHistoryView(changes: changes)
    }

    /// Nothing is stored unless the members can use the bucket, so a mistake does not end a backup that works.
    private func enable(_ request: OffsiteRequest, key: StoreKey, isForced: Bool, by author: String) async throws
        -> SettingsChangeView
    {
        let snapshot: SettingsSnapshot = try await read()
        let node: String = snapshot.editor.own.node
        let trial: BucketTrial = try await NIOThreadPool.singleton.runIfActive {
            BucketTrial(
                try snapshot.editor.draft(.enableOffsite(request), on: snapshot.state, by: author, at: .system).state
            )
        }
        let own: SharedOffsite = try await NIOThreadPool.singleton.runIfActive {
            snapshot.editor.offsite(in: trial.state)
        }
        guard let bucket = own.settings?.bucket else { throw SettingsRefusal(own.problem ?? "the URL cannot be used") }
        if let problem = await trial.begin(bucket, key: key) {
            throw AdminRefusal("nothing was changed, because \(node) cannot use \(bucket.url): \(problem)", status: 409)
        }
        let others: [SettingsChangeView.Member] = try await askMembers(trial)
        let leftover: String? = await trial.end(bucket)
        let problems: [String] = others.compactMap { member in member.problem.map { "\(member.name): \($0)" } }
        guard problems.isEmpty || isForced else {
            throw AdminRefusal(
                "nothing was changed, because not all members can use \(bucket.url). \(problems.joined(separator: "; ")). "
                    + "Correct that, or add --force",
                status: 409
            )
        }
        var view: SettingsChangeView = SettingsChangeView(try await write(.enableOffsite(request), author, false))
        view.warnings += leftover.map { ["an object in access-check/ cannot be deleted: \($0)"] } ?? []
        view.members = (others + [.init(name: node, ownCredentials: own.usesOwnFile)]).sorted { $0.name < $1.name }
        return view
    }
}

extension SettingsChangeView {
    fileprivate init(_ outcome: SettingsOutcome) {
        self.init(changed: outcome.changed, pending: outcome.pending, warnings: outcome.warnings)
    }
}
