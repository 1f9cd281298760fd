import Accounting
import EmbeddedStore
import EventModel
import Logging
import Router
import Scheduler
import Transport

/// The configuration of a node.
struct NodeConfiguration: Sendable {
    struct Listener: Sendable {
        var host: String
        /// 0 lets the system choose.
        var port: Int
        var tls: TLSConfiguration?
    }

    struct Key: Sendable, CustomStringConvertible {
        var id: String
        var secret: String

        /// Without the secret, because descriptions of what contains a key may get into a log.
        var description: String { id }
    }

    struct Account: Sendable {
        var id: AccountID
        /// Keys of the account itself, which act as its root.
        var keys: [Key]
        var organizationID: String?
        var organizationPaths: [String] = []
        var principals: [Principal] = []
        /// Whether the account declares roles that are not in ``principals``, because a reload has refused them.
        var hasRefusedRoles = false
        var quotas: [Quota: Int] = [:]
    }

    struct Principal: Sendable {
        var declaration: PrincipalDeclaration
        var keys: [Key]
        /// URI and DNS names; a client certificate with one of them proves the user.
        var certificates: [String] = []
    }

    /// The file that `busbar account`, `principal` and `key` edit, and the key that encrypts its secrets.
    struct Identities: Sendable {
        var file: String
        var sealingKeyFile: String?
        var sealingKeyVariable: String?
    }

    enum LogFormat: String, Sendable, CaseIterable {
        case text
        case json
    }

    var cell = "main"
    /// The members of the cell; nil for a lone node.
    var cellMembers: CellSettings?
    var node = "node-1"
    var dataDirectory = "/var/lib/busbar"
    var listeners: [Listener] = []
    /// The listener of `/livez`, `/readyz` and `/metrics`; nil to serve them on the API listeners.
    var admin: Listener?
    /// A listener that serves only these three paths; nil for none.
    var monitoring: Listener?
    var adminAccess: AdminAccess = AdminAccess()
    var accounts: [Account] = []
    /// The part of ``accounts`` that the configuration file declares, and the part that the identity file declares.
    var fileAccounts: [Account] = []
    var identityAccounts: [Account] = []
    /// Every setting as the file has it, to find those that change later.
    var settings = FileSettings()
    /// The file with more accounts and principals, or nil.
    var identities: Identities?
    /// How to call HTTP endpoints that accounts choose.
    var endpoints = Endpoints()
    /// The services of AWS that are elsewhere.
    var services: [Service] = []
    /// The functions that HTTP URLs run.
    var functions: [FunctionURL] = []
    /// How to talk to remote cells; nil for a node without a cluster.
    var cluster: Cluster?
    var quotas = Quotas()
    var schedules = ScheduleSettings()
    /// How long events are gathered before they are written to an archive.
    var archiveGatheringTime = ArchiveSettings().gatheringTime
    /// What each account may use of the node, unless it has quotas of its own.
    var accountQuotas: [Quota: Int] = [:]
    /// Regions that clients may name; each account has its own buses and queues in each region.
    var regions = NodeConfiguration.commonRegions
    var strictCompatibility = false
    var maximumHops = 16
    var catalogMegabytes: Int = RouterSettings().catalogBytes >> 20
    var store: EmbeddedStoreConfiguration = {
        var store = EmbeddedStoreConfiguration(directory: "")
        store.program = VersionCommand.program
        return store
    }()
    var http = HTTPServerConfiguration()
    var audit = Audit()
    /// Where the spans of traces go; nil to make none.
    var traces: Traces?
    var logLevel = Logger.Level.info
    var logFormat = LogFormat.text
    /// The time for requests in flight when the node stops.
    var stopTimeout = Duration.seconds(10)
    /// Settings of the file that are valid but probably not intended.
    var warnings: [String] = []
    /// What keeps the node from working with others, though it starts.
    var obstacles: [String] = []
}

extension NodeConfiguration {
    /// The default regions: those of AWS in the partitions `aws`, `aws-cn`, `aws-us-gov` and `aws-eusc`.
    static let commonRegions = [
        "us-east-1", "us-east-2", "us-west-1", "us-west-2", "ca-central-1", "ca-west-1", "mx-central-1", "sa-east-1",
        "sa-west-1", "eu-west-1", "eu-west-2", "eu-west-3", "eu-central-1", "eu-central-2", "eu-north-1",
        "eu-south-1", "eu-south-2", "ap-south-1", "ap-south-2", "ap-northeast-1", "ap-northeast-2", "ap-northeast-3",
        "ap-southeast-1", "ap-southeast-2", "ap-southeast-3", "ap-southeast-4", "ap-southeast-5", "ap-southeast-6",
        "ap-southeast-7", "ap-east-1", "ap-east-2", "me-south-1", "me-central-1", "me-west-1", "af-south-1",
        "il-central-1", "cn-north-1", "cn-northwest-1", "us-gov-east-1", "us-gov-west-1", "eusc-de-east-1",
    ]
}
