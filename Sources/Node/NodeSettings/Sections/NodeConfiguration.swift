import AccessPolicy
import Accounting
import Archiving
import Authorization
import Brokers
import EmbeddedStore
import EventModel
import Functions
import Gateway
import Logging
import Partners
import Replication
import Router
import Scheduler
import Sessions
import TLS
import Transport
import Webhooks

/// The configuration of a node.
package struct NodeConfiguration: Sendable {
    package struct Listener: Sendable {
        package var host: String
        /// 0 lets the system choose.
        package var port: Int
        package var tls: TLSConfiguration?
        /// Whether the other cells of the group accept connections on this port too.
        package var isShared: Bool = false
        package var trustedProxies: TrustedProxies?

        package init(host: String, port: Int, tls: TLSConfiguration? = nil) {
            self.host = host
            self.port = port
            self.tls = tls
        }
    }

    package struct Key: Equatable, Sendable, CustomStringConvertible {
        package var id: String
        package var secret: String

        package init(id: String, secret: String) {
            self.id = id
            self.secret = secret
        }

        /// Without the secret, because descriptions of what contains a key may get into a log.
        package var description: String { id }
    }

    package struct Account: Equatable, Sendable {
        package var id: AccountID
        /// The tenant's name in the identity file.
        package var name: String?
        /// Keys of the account itself, which act as its root.
        package var keys: [Key]
        package var organizationID: String?
        package var organizationPaths: [String] = []
        package var principals: [Principal] = []
        /// Whether the account declares roles that are not in ``principals``, because a reload has refused them.
        package var hasRefusedRoles = false
        package var quotas: [Quota: Int] = [:]
        /// Whether a file has suspended some rights of its users or roles, or a setting that grants it something.
        package var hasSuspendedRights: Bool = false

        package init(
            id: AccountID,
            keys: [Key],
            organizationID: String? = nil,
            organizationPaths: [String] = [],
            principals: [Principal] = [],
            hasRefusedRoles: Bool = false,
            quotas: [Quota: Int] = [:]
        ) {
            self.id = id
            self.keys = keys
            self.organizationID = organizationID
            self.organizationPaths = organizationPaths
            self.principals = principals
            self.hasRefusedRoles = hasRefusedRoles
            self.quotas = quotas
        }
    }

    package struct Principal: Equatable, Sendable {
        package var declaration: PrincipalDeclaration
        package var keys: [Key]
        /// URI and DNS names; a client certificate with one of them proves the user.
        package var certificates: [String] = []
    }

    /// The file that `busbar account`, `principal` and `key` edit, and the key that encrypts its secrets.
    package struct Identities: Sendable {
        package var file: String
        package var sealingKeyFile: String?
        package var sealingKeyVariable: String?

        package init(file: String, sealingKeyFile: String? = nil, sealingKeyVariable: String? = nil) {
            self.file = file
            self.sealingKeyFile = sealingKeyFile
            self.sealingKeyVariable = sealingKeyVariable
        }
    }

    package enum LogFormat: String, Sendable, CaseIterable {
        case text
        case json
    }

    package var cell = "main"
    /// The members of the cell; nil for a lone node.
    package var cellMembers: CellSettings?
    /// Whether `cell.members` only has the members at this node's first start, and the node records later changes itself.
    package var remembersMembers: Bool = false
    /// Nil unless the cell shares its machines with the others of a group.
    package var group: GroupSettings?
    package var node = "node-1"
    package var dataDirectory = "/var/lib/busbar"
    /// Where rotated secrets are kept; nil for the default.
    package var secretsDirectory: String?
    package var listeners: [Listener] = []
    /// The listener of `/livez`, `/readyz` and `/metrics`; nil to serve them on the API listeners.
    package var admin: Listener?
    /// A listener that serves only these three paths; nil for none.
    package var monitoring: Listener?
    package var webhooks: WebhookSettings = WebhookSettings()
    /// Nil if the web console is off.
    package var console: ConsoleSettings?
    /// Which webhook sources may deliver `aws.*` events.
    package var serviceEvents: [ServiceEventGrant] = []
    /// The MQTT brokers that accounts may reach whatever their address.
    package var brokers: [BrokerGrant] = []
    /// What some accounts may reach beyond the others, and to what they are limited.
    package var networks: [NetworkRule] = []
    package var adminAccess: AdminAccess = AdminAccess()
    package var accounts: [Account] = []
    /// The part of ``accounts`` that the configuration file declares, and the part that the identity file declares.
    package var fileAccounts: [Account] = []
    package var identityAccounts: [Account] = []
    /// Every setting as the file has it, to find those that change later.
    package var settings = FileSettings()
    /// The file with more accounts and principals, or nil.
    package var identities: Identities?
    /// Where the root key is; nil if there is none.
    package var encryption: EncryptionSettings?
    /// Whether a new store may do without a root key.
    package var allowsUnencryptedStore: Bool = false
    /// Nil without continuous backup.
    package var offsite: OffsiteSettings?
    /// Whether this node stays out of the bucket, whatever its file and its store say.
    package var suspendsOffsite: Bool = false
    /// How to call HTTP endpoints that accounts choose.
    package var endpoints = Endpoints()
    /// The services of AWS that are elsewhere.
    package var services: [Service] = []
    /// How the keys of OpenID Connect issuers are found.
    package var issuers: [IssuerSettings] = []
    /// The functions that HTTP URLs run.
    package var functions: [FunctionURL] = []
    /// How to talk to remote cells; nil for a node without a cluster.
    package var cluster: Cluster?
    /// Nil unless the node is a gateway.
    package var gateway: GatewaySettings?
    package var quotas = Quotas()
    package var schedules = ScheduleSettings()
    /// How long events are gathered before they are written to an archive.
    package var archiveGatheringTime = ArchiveSettings().gatheringTime
    /// What each account may use of the node, unless it has quotas of its own.
    package var accountQuotas: [Quota: Int] = [:]
    /// Regions that clients may name; each account has its own buses and queues in each region.
    package var regions = NodeConfiguration.commonRegions
    package var partners: PartnerRegistry = PartnerRegistry()
    package var strictCompatibility = false
    package var keptLetters: KeptLetterSettings = KeptLetterSettings()
    package var maximumHops = NodeConfiguration.defaultHops
    static let defaultHops: Int = 16
    /// Nil to follow ``memory``.
    package var catalogMegabytes: Int?
    package var memory: MemoryPlan = NodeConfiguration.machineMemory
    package var store: EmbeddedStoreConfiguration = {
        var store = EmbeddedStoreConfiguration(directory: "")
        store.program = Release.version
        return store
    }()
    package var http = HTTPServerConfiguration()
    /// The threads for API connections; 0 to serve them on the shard, and nil to choose by the cores.
    package var ioThreads: Int?
    package static let ioThreadRange: ClosedRange<Int> = 0...64
    package var audit = Audit()
    /// Where the spans of traces go; nil to make none.
    package var traces: Traces?
    package var proxy: ProxySettings = ProxySettings()
    package var logLevel = Logger.Level.info
    package var logFormat = LogFormat.text
    /// The time for requests in flight when the node stops.
    package var stopTimeout = Duration.seconds(10)
    /// Settings of the file that are valid but probably not intended.
    package var warnings: [String] = []
    var declaredPolicies: [DeclaredPolicy] = []
    /// For a standby, which has no services from which to learn what policies can name.
    package var vocabulary: PolicyVocabulary = PolicyVocabulary()
    /// What keeps the node from working with others, though it starts.
    package var obstacles: [String] = []

    package init() {}
}

extension NodeConfiguration {
    /// The default regions: those of AWS in the partitions `aws`, `aws-cn`, `aws-us-gov` and `aws-eusc`.
    package static let commonRegions: [String] = [
        "us-east-1", "us-east-2", "us-west-1", "us-west-2", "ca-central-1", "ca-west-1", "mx-central-1", "sa-east-1",
        "sa-west-1", "eu-west-1", "eu-west-2", "eu-west-3", "eu-central-1", "eu-central-2", "eu-north-1",
        "eu-south-1", "eu-south-2", "ap-south-1", "ap-south-2", "ap-northeast-1", "ap-northeast-2", "ap-northeast-3",
        "ap-southeast-1", "ap-southeast-2", "ap-southeast-3", "ap-southeast-4", "ap-southeast-5", "ap-southeast-6",
        "ap-southeast-7", "ap-east-1", "ap-east-2", "me-south-1", "me-central-1", "me-west-1", "af-south-1",
        "il-central-1", "cn-north-1", "cn-northwest-1", "us-gov-east-1", "us-gov-west-1", "eusc-de-east-1",
    ]
}

extension NodeConfiguration {
    /// ``warnings``, the likely mistakes of the policies, and rotated secrets that cannot move.
    package func allWarnings(with vocabulary: PolicyVocabulary) -> [String] {
        var all: [String] = warnings + declaredPolicies.flatMap { $0.warnings(with: vocabulary) }
        if let warning: String = secrets.warning { all.append(warning) }
        return all
    }
}
