import ArgumentParser
import Foundation
import NodeSettings
import StackClient

/// The node and the access key of a tenant. What they leave open comes from the variables and files of AWS's tools.
struct TenantOptions: ParsableArguments {
    @Option(help: "The URL of a node's API listener; by default AWS_ENDPOINT_URL, or the profile's endpoint_url.")
    var endpoint: String?
    @Option(help: "The profile with your access key; by default AWS_ACCESS_KEY_ID or AWS_PROFILE.")
    var profile: String?
    @Option(help: "The region of your resources; by default AWS_REGION, or that of the profile.")
    var region: String?

    var isGiven: Bool { endpoint != nil || profile != nil }

    /// `otherRegion` is that of an ARN on the command line.
    func choice(authority: String?, region otherRegion: String? = nil) -> AWSSettings.Choice {
        AWSSettings.Choice(profile: profile, region: otherRegion ?? region, endpoint: endpoint, authority: authority)
    }

    /// The settings of the command's calls. The commands that it suggests then get the same options.
    func settings(authority: String?, region otherRegion: String? = nil) throws -> AWSSettings {
        let environment: [String: String] = ProcessInfo.processInfo.environment
        let settings: AWSSettings = try AWSSettings(
            choice(authority: authority, region: otherRegion),
            environment: environment,
            service: "EVENTBRIDGE"
        )
        NextCommands.update { $0.use(choice(authority: authority), endpoint: settings.endpoint) }
        return settings
    }

    /// Reaches all services, and repeats a throttled call for as long as `patience`.
    func connect(
        authority: String?,
        region: String? = nil,
        toAWS: Bool = false,
        patience: Duration,
        resendsReads: Bool = false
    ) throws -> StackConnection {
        let connection: StackConnection = try StackConnection(
            choice(authority: authority, region: region),
            environment: ProcessInfo.processInfo.environment,
            toAWS: toAWS,
            patience: patience,
            resendsReads: resendsReads,
            warn: { StandardStreams.say("warning: \($0)") }
        )
        NextCommands.update { $0.use(choice(authority: authority), endpoint: connection.endpoint) }
        return connection
    }
}
