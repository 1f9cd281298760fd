import AdminAPI
import ArgumentParser
import NodeSettings
import SansIO

/// Begins or continues a rotation, and follows it. The cell decides everything.
struct RotationRun {
    var isHeld: Bool = false
    var isForced: Bool = false

    private let subject: Rotation.Subject
    private let user: String?
    private let node: AdminOptions
    private var isConfirmed: Bool = false
    private var waits: Bool = true

    private static let interval: Duration = .milliseconds(250)
    /// How long the cell may be unavailable, for example during a failover.
    private static let patience: Duration = .seconds(120)

    init(_ subject: Rotation.Subject, user: String?, node: AdminOptions) {
        self.subject = subject
        self.user = user
        self.node = node
    }

    init(_ subject: Rotation.Subject, user: String? = nil, options: RotateCommand.Options) {
        self.init(subject, user: user, node: options.node)
        isConfirmed = options.yes
        waits = !options.noWait
    }

    private var title: String { subject.title(user: user) }

    /// Returns the rotation if it is unfinished, and nil if it is complete.
    ///
    /// For a new rotation, `order` makes the request for an id, and `prepare` runs after the confirmation. For an unfinished one,
    /// only `resume` runs.
    func perform(
        order: (AdminClient, _ id: String) throws -> RotationInput,
        prepare: () throws -> Void = {},
        resume: () throws -> Void = {}
    ) async throws -> RotationStatus.Entry? {
        let client: AdminClient = try node.client()
        if let running = try unfinished(client) {
            StandardStreams.say("Continuing the rotation of \(title).")
            try resume()
            var change: RotationChangeInput = RotationChangeInput(id: running.id)
            change.pause = isHeld
            change.force = isForced
            try client.call(\.changeRotation, change)
            return try await follow(running.id, repeating: nil)
        }
        var input: RotationInput = try order(client, String(try SealingKey.generate().prefix(16)))
        input.user = user
        input.pause = isHeld
        input.force = isForced
        guard !subject.isAuthority || client.isSecure || HostCheck.isLoopback(client.host) else {
            throw ValidationError("The key of a CA is not sent unencrypted: use an https or a loopback address.")
        }
        let preview: RotationPreview = try client.call(\.previewRotation, input)
        try Confirmation.ask(consequences: preview.consequences, question: "Replace \(title)?", yes: isConfirmed)
        try prepare()
        try client.call(\.beginRotation, input)
        return try await follow(input.id, repeating: input)
    }

    func cancel() async throws {
        let client: AdminClient = try node.client()
        guard let running = try unfinished(client) else {
            throw BackupCommand.Failure(description: "No rotation of \(title) is unfinished.")
        }
        var change: RotationChangeInput = RotationChangeInput(id: running.id)
        change.cancel = true
        try client.call(\.changeRotation, change)
        _ = try await follow(running.id, repeating: nil, isCancelling: true)
    }

    private func unfinished(_ client: AdminClient) throws -> RotationStatus.Entry? {
        try client.call(\.rotations).rotations.first { $0.subject == subject && $0.user == user }
    }

    /// `order` is sent again if a new leader does not know it.
    private func follow(_ id: String, repeating order: RotationInput?, isCancelling: Bool = false) async throws
        -> RotationStatus.Entry?
    {
        var shown: String?
        while true {
            let status: RotationStatus = try await patiently(token: order?.token) { client in
                let status: RotationStatus = try client.call(\.rotations)
                let known: [String] = status.rotations.map(\.id) + status.finished.map(\.id)
                guard let order, !known.contains(id) else { return status }
                return try client.call(\.beginRotation, order)
            }
            guard let entry = status.rotations.first(where: { $0.id == id }) else {
                try conclude(status, id: id, isCancelling: isCancelling)
                return nil
            }
            if Self.line(entry) != shown { StandardStreams.say(Self.line(entry)) }
            shown = Self.line(entry)
            if entry.isPaused, !isHeld {
                throw BackupCommand.Failure(description: "The rotation is paused again. Repeat the command.")
            }
            if entry.isPaused || !waits { return entry }
            try await Task.sleep(for: Self.interval)
        }
    }

    private func conclude(_ status: RotationStatus, id: String, isCancelling: Bool) throws {
        guard let end = status.finished.first(where: { $0.id == id }) else {
            throw BackupCommand.Failure(
                description: "The cell has lost the rotation in a failover. Repeat the command."
            )
        }
        guard end.isCancelled == isCancelling else {
            let fate: String = end.isCancelled ? "cancelled" : "completed"
            throw BackupCommand.Failure(description: "The rotation of \(title) was \(fate) meanwhile.")
        }
        StandardStreams.say(isCancelling ? "Kept \(title)." : "Replaced \(title).")
        for line in status.behind { StandardStreams.say("warning: \(line). It follows when it returns.") }
    }

    /// Repeats a request while the cell is unavailable. The command's own token may be the one that is replaced, so it is looked up
    /// each time, and `token` is tried after it.
    private func patiently(token: String?, _ request: (AdminClient) throws -> RotationStatus) async throws
        -> RotationStatus
    {
        let deadline: ContinuousClock.Instant = .now + Self.patience
        while true {
            var client: AdminClient = try node.client()
            do {
                do { return try request(client) } catch let denied as AdminClient.Denied where subject == .adminToken {
                    let other: String? = try token ?? node.client().token
                    guard other != client.token else {
                        throw AdminClient.Denied(
                            description: "\(denied) With the new token, see `busbar rotate status`."
                        )
                    }
                    client.token = other
                    return try request(client)
                }
            } catch let failure as AdminClient.Failure {
                guard .now < deadline else {
                    throw BackupCommand.Failure(
                        description: "\(failure). The rotation goes on: see `busbar rotate status`."
                    )
                }
                try await Task.sleep(for: Self.interval)
            }
        }
    }

    static func line(_ entry: RotationStatus.Entry) -> String {
        let state: String =
            entry.isPaused
            ? "paused"
            : entry.stage.rawValue
                + (entry.waitingFor.isEmpty ? "" : "; waiting: " + entry.waitingFor.joined(separator: "; "))
        return "Rotation of \(entry.subject.title(user: entry.user)): \(state)"
    }
}
