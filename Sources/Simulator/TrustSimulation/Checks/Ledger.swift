import AccessPolicy
import Backups
import EventModel
import SansIO

/// A broken rule, which ends the run.
struct Breach: Error {
    enum Rule: String {
        case revoked = "revoked stays revoked"
        case oneHost = "one host"
        case traffic = "traffic returns"
        case effect = "commands take effect"
        case completion = "commands complete"
        case recovery = "recovery works"
        case group = "one installation"
    }

    let rule: Rule
    let text: String

    init(_ rule: Rule, _ text: String) {
        self.rule = rule
        self.text = text
    }
}

/// A recovery kit in the operator's safe.
struct Kit {
    let secret: KitSecret
    /// Those of the machine on which it was written.
    let files: NodeFiles
}

/// What the operator has been told is done. No driver reads or writes it.
final class Ledger {
    /// What a cell or an edge has in its store. It goes back with a directory backup.
    struct Contents {
        var tenants: [Tenant] = []
        var settings: [String: String] = [:]
        /// In the issuing cell: the value of each edge's label. Its peers bring later ones back; see ``Ledger/labels``.
        var labels: [String: String] = [:]
        var kits: [Kit] = []
    }

    /// A key whose certificates, or a CA whose leaves, nobody may accept.
    struct Revocation {
        let key: String
        let owner: String
        /// How many certificates the world had then.
        let certificates: Int
        /// Whether the node has the keys of the CAs.
        var hasAuthority: Bool = false
        /// For a node of a site that was replaced: the incarnation that it states.
        var incarnation: Incarnation?
        /// Whether all have known it once. From then on, it must hold at every moment.
        var isSpread: Bool = false
    }

    private var cells: [String: Contents] = [:]
    /// Whether a cell is a gateway. It is unknown after the issuing cell has gone back to a directory backup.
    var gateways: [String: Bool] = [:]
    /// The latest value of each edge's label.
    var labels: [String: String] = [:]
    /// The cells that have left the group.
    var removedCells: [String] = []
    /// The DNS names of each cell.
    var names: [String: [String]] = [:]
    /// The secrets that each cell has replaced.
    var formerSecrets: [String: [Secret]] = [:]
    var revocations: [Revocation] = []
    /// Nil until the first one. No restore takes them back, because the other cells have them.
    var guardrails: GuardrailSet?
    /// The site that has just gone back to a directory backup, and learns later revocations from its peers.
    var forgetful: String?

    subscript(cell: String) -> Contents {
        get { cells[cell] ?? Contents() }
        set { cells[cell] = newValue }
    }
}
