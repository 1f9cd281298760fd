import AdminAPI
import ArgumentParser
import EventModel
import NodeSettings
import NodeSupport

extension BackupCommand {
    struct Enable: ScopedCommand {
        static let scope: CommandScope = .group
        static let needsAllCells: Bool = true
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "enable",
            abstract: "Turn on the offsite backup, or change it, and wait until it is current.",
            discussion: scope.help(
                """
                Every member first checks that it can use the bucket. The cell then stores the location and the sealed \
                credentials, and no file is edited. What you leave out stays as it is. After an interruption, the backup \
                goes on; run the command again to wait for it.
                """
            )
        )

        /// How long the backup may fail, or the node be away, before the command gives up.
        private static let patience: Duration = .seconds(60)
        static let advice: String =
            "Keep a recovery kit and the bucket's credentials at another site, and rehearse a recovery."

        @Argument(help: "s3://BUCKET/PREFIX or file:///DIRECTORY. Give each cell or cell group its own.")
        var url: String

        @OptionGroup var bucket: BucketOptions

        @Option(help: "How far back a restore can go; at first 7.")
        var retentionDays: Int?

        @Option(help: "How often changes are uploaded; at first 2.")
        var intervalSeconds: Int?

        @Option(help: "A host name or IP address at which a promoted cell will be. Repeat it for several.")
        var standby: [String] = []

        @Flag(help: "Go on although other members are unreachable, or cannot use the bucket.")
        var force: Bool = false

        @OptionGroup var node: AdminOptions

        func run() async throws {
            try configure()
            try await awaitCurrent()
            StandardStreams.say(Self.advice)
        }

        func awaitCurrent() async throws {
            try OffsiteStatus.show(try await Self.awaitBackup(to: "\(BucketURL(url))", node.client()), asJSON: false)
        }

        func configure() throws {
            let location: BucketURL = try BucketURL(url)
            let client: AdminClient = try node.client()
            let former: String? = try client.ifAvailable(\.offsite)?.url
            let view: SettingsChangeView = try client.call(
                \.enableOffsite,
                input(for: location, isNew: former != "\(location)")
            )
            for member in view.members ?? [] {
                let own: String = member.ownCredentials ? ", with the endpoint and credentials in its own file" : ""
                print(
                    "\(member.name) "
                        + (member.problem.map { "cannot use the bucket: \($0)" } ?? "can use the bucket\(own).")
                )
            }
            for warning in view.warnings { StandardStreams.say("warning: \(warning)") }
            if let former, former != "\(location)" {
                StandardStreams.say(
                    "The backup in \(former) is no longer continued or pruned. Delete it when you do not need it."
                )
            }
        }

        /// The environment may have the key of a tenant, so it replaces no credentials of the present bucket.
        private func input(for location: BucketURL, isNew: Bool) throws -> EnableOffsiteInput {
            var isS3: Bool = false
            if case .s3 = location { isS3 = true }
            let key: ClientKey? = try bucket.key(usesEnvironment: isS3 && isNew)
            guard key?.sessionToken == nil else {
                throw ValidationError(
                    "The credentials in the environment are temporary. Give a lasting key, or let each member read "
                        + "temporary ones from offsite.credentials.credentialsFile."
                )
            }
            guard bucket.roots == nil || key != nil else { throw ValidationError("--roots needs --access-key-id.") }
            var input: EnableOffsiteInput = try .with { $0.url = "\(location)" }
            input.endpoint = bucket.endpoint
            input.region = bucket.region
            input.accessKeyId = key?.id
            input.secretAccessKey = key?.secret
            input.roots = try bucket.roots.map { path in
                do { return try TextFile.read(path, limit: .document) } catch {
                    throw Failure(description: "\(path) cannot be read: \(error)")
                }
            }
            input.retentionDays = retentionDays
            input.intervalSeconds = intervalSeconds
            input.standby = standby.isEmpty ? nil : standby
            input.force = force
            return input
        }

        /// Returns when the backup has all changes up to this call, or has failed for a while. A first checkpoint may take hours.
        static func awaitBackup(to url: String, _ client: AdminClient) async throws -> OffsiteView {
            let start: ContinuousClock.Instant = .now
            var deadline: ContinuousClock.Instant = .now + patience
            var nextReport: ContinuousClock.Instant = .now + .seconds(2)
            while true {
                let waited: Duration = .now - start
                let view: OffsiteView? = try client.ifAvailable(\.offsite).flatMap { $0.url == url ? $0 : nil }
                // A backup that was off for a moment counts as current too. The node's clock may differ from this one.
                if let view, view.state == .current, .milliseconds(view.lagMilliseconds) <= waited { return view }
                if let view, view.problems.isEmpty || view.upload != nil && view.state != .failing {
                    deadline = .now + patience
                }
                guard .now < deadline else {
                    if let view { return view }
                    throw Failure(
                        description: "The setting is stored, but no node reports the backup: run `busbar doctor`."
                    )
                }
                if let view, .now >= nextReport {
                    nextReport = .now + .seconds(10)
                    let progress: String? = view.upload.map {
                        "\($0.doneBytes / 1_000_000) of \($0.totalBytes / 1_000_000) MB"
                    }
                    let state: String = view.state == .current ? "the latest changes" : view.state.rawValue
                    StandardStreams.say("Waiting for the backup: \(view.problems.first ?? progress ?? state)")
                }
                try await Task.sleep(for: .milliseconds(250))
            }
        }
    }

    struct Disable: ScopedCommand {
        static let scope: CommandScope = .group
        static let needsAllCells: Bool = true
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "disable",
            abstract: "Turn off the offsite backup.",
            discussion: scope.help(
                "The cell forgets the bucket's credentials. Nothing in the bucket is deleted."
            )
        )

        @Flag(help: "Do not ask.")
        var yes: Bool = false

        @OptionGroup var node: AdminOptions

        func run() async throws {
            let client: AdminClient = try node.client()
            guard let url = try client.call(\.settings, "offsite.url").settings.first?.value.string else {
                return print("The offsite backup is off already.")
            }
            let consequences: [String] = [
                "The backup in \(url) ends at its last upload, and is no longer pruned.",
                "The loss of this site then costs all later changes, and the cell no longer looks there for a promotion.",
            ]
            try Confirmation.ask(consequences: consequences, question: "Turn it off?", yes: yes)
            try client.call(\.disableOffsite, DisableOffsiteInput(json: [:]))
            print("The offsite backup is off.")
        }
    }
}
