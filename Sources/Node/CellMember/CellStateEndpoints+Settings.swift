import AdminAPI
import EventModel
import NIOCore
import NodeSettings
import NodeSupport
import RootKeys
import SansIO
import Transport

/// Connects the commands about settings to the cell state, and to the other members.
extension CellStateEndpoints {
    /// Called when this member begins to lead.
    func serveSettings(_ admin: AdminEndpoints) {
        guard let service else { return }
        let shard: any EventLoop = setup.shard
        let own = NIOLoopBound(self, eventLoop: shard)
        let endpoints: SettingsEndpoints = SettingsEndpoints(on: shard) {
            try await service.withState { try $0.settingsSnapshot() }
        } write: { command, author in
            let outcome: SettingsOutcome = try await service.withState { try $0.run(command, by: author) }
            // A hand-over waits for the response to this request.
            if !outcome.pending.isEmpty { shard.execute { own.value.restartRole() } }
            return outcome
        } askMembers: { trial in
            let body: [UInt8] = Array(try CanonicalJSON.encode(trial).utf8)
            return try await shard.flatSubmit { own.value.askMembers(body) }.get()
        }
        endpoints.serve(admin.routes) { [weak admin] in admin?.encryption?.keys.status.key }
    }

    private func askMembers(_ trial: [UInt8]) -> EventLoopFuture<[SettingsChangeView.Member]> {
        let answers: [EventLoopFuture<SettingsChangeView.Member>] = setup.others.map { other in
            let answer = setup.shard.makePromise(of: SettingsChangeView.Member.self)
            links.exchange(trial, path: BucketTrial.path, with: other.address, timeout: BucketTrial.limit + .seconds(2))
            {
                switch $0 {
                case .success(let reply): answer.succeed(Self.member(other.name, reply))
                case .failure(let error): answer.succeed(.init(other.name, failing: error.message))
                }
            }
            return answer.futureResult
        }
        return EventLoopFuture.whenAllSucceed(answers, on: setup.shard)
    }

    private static func member(_ name: String, _ reply: PeerReply) -> SettingsChangeView.Member {
        guard reply.status != 404 else { return .init(name, failing: "upgrade it first") }
        guard reply.status == 200, let object = JSONObject(untrusted: reply.body) else {
            return .init(name, failing: String(decoding: reply.body.prefix(1_024), as: UTF8.self))
        }
        do { return try SettingsChangeView.Member(json: object) } catch {
            return .init(name, failing: "its response is malformed")
        }
    }

    /// Responds to the leader's ``BucketTrial``. The caller has checked the member's certificate.
    func tryBucket(_ body: [UInt8], _ reply: any HTTPReply) {
        guard let service else { return reply.send(AdminResponse.text(503, "the member is starting")) }
        setup.shard.makeFutureWithTask { [node = setup.configuration.node] () -> SettingsChangeView.Member in
            let trial: BucketTrial = try CanonicalJSON.decode(body)
            let editor: SettingsEditor = try await service.withState { $0.files.editor }
            guard !editor.own.suspendsOffsite else { return .init(node, failing: "its file has offsite.suspended") }
            return await trial.run(try await service.withState { _ in editor.offsite(in: trial.state) }, node: node)
        }.assumeIsolated().whenComplete { result in
            switch result {
            case .success(let member): reply.send(AdminResponse.json(member.json))
            case .failure(let error): reply.send(AdminResponse.text(409, "\(error)"))
            }
        }
    }
}
