import EventModel
import SansIO
import StackCalls
import StackTemplates
import TemplateTree

/// Where a stack's resources are, and how to reach them.
package struct ResourceSite {
    package var caller: any AWSCaller
    package var clock: any BlockingClock
    package var code: any CodeSource
    package var partition: String
    package var region: String
    package var account: String
    /// What the stack still needs. An update or a deletion does not remove these.
    package var keptParts: SharedParts = SharedParts()
    /// Whether an update may remove a target, a tag or a policy before it adds the next one, if a quota has no capacity for both.
    package var acceptsGaps: Bool = false
    /// Copies of a site share them.
    let archives: CodeArchives = CodeArchives()

    package init(
        caller: any AWSCaller,
        clock: any BlockingClock,
        code: any CodeSource,
        partition: String,
        region: String,
        account: String
    ) {
        self.caller = caller
        self.clock = clock
        self.code = code
        self.partition = partition
        self.region = region
        self.account = account
    }
}

/// The zip of a function's code.
package struct CodeArchive: Equatable, Sendable {
    package var bytes: [UInt8]
    /// In Base64, as Lambda's `CodeSha256`.
    package var sha256: String

    package init(bytes: [UInt8], sha256: String) {
        self.bytes = bytes
        self.sha256 = sha256
    }
}

/// Packs the code of functions. The same files always give the same bytes.
package protocol CodeSource: AnyObject {
    /// `path` is a folder, a zip or one file, relative to the template.
    func archive(at path: String) throws(TemplateError) -> CodeArchive

    func archive(ofFile name: String, containing text: String) throws(TemplateError) -> CodeArchive
}

/// A resource as a stack wants or has made it.
package struct ResourceSpec: Equatable, Sendable {
    /// Marks the resource as that of one logical id in one stack, in a tag or wherever else its type has room for it.
    package var owner: String
    /// Checked and prepared by its type, and with its name if the type has one. In a spec that comes from a record, secrets are null.
    package var properties: JSONObject
    /// For a deletion: whether it must fail if data has arrived since the resource was found empty.
    package var keepsData: Bool = false

    package init(owner: String, properties: JSONObject) {
        self.owner = owner
        self.properties = properties
    }
}

/// A resource as its service describes it.
package struct LiveResource: Equatable, Sendable {
    package enum Mark: Equatable, Sendable {
        case owner(String)
        /// The type can be marked, and this resource is not.
        case absent
        /// The type has no room for a mark.
        case impossible
    }

    package var identity: ResourceIdentity
    package var mark: Mark
    /// In the template's form, without the mark, and without the secrets that the service does not return.
    package var properties: JSONObject
    /// The documents that `properties` cannot show: the policy of a queue, or the differing ones of a policy with several holders.
    package var otherDocuments: [JSONValue]
    /// For a rule on another account's bus: the caller may not list its targets, so `properties` has those of the spec that was read.
    package var hasAssumedTargets: Bool = false

    package init(identity: ResourceIdentity, mark: Mark, properties: JSONObject, otherDocuments: [JSONValue] = []) {
        self.otherDocuments = otherDocuments
        self.identity = identity
        self.mark = mark
        self.properties = properties
    }
}

/// How the resources of one CloudFormation type are checked, read and changed.
package protocol ResourceType: Sendable {
    var schema: ResourceSchema { get }

    /// Completes properties that the schema has accepted, and refuses what a schema cannot express. Parts may be unknown.
    ///
    /// A function's code becomes its digest here, so that a change of the files is a change of a property.
    func prepare(_ properties: StackValue, at site: ResourceSite) throws(TemplateErrors) -> StackValue

    /// What occupies the place of the resource, whoever made it; nil if nothing does. `identity` is nil until its creation is recorded.
    func read(_ spec: ResourceSpec, identity: ResourceIdentity?, at site: ResourceSite) throws(CallFailure)
        -> LiveResource?

    /// The first call that changes anything sets the mark, so `read` recognizes a resource whose creation was interrupted.
    func create(_ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) -> ResourceIdentity

    /// Makes `live` equal to `spec`, also after an interrupted creation or update. A null secret keeps its value.
    ///
    /// `former` tells the targets, tags and policies that the stack has added from those of others, which stay.
    func update(_ live: LiveResource, from former: ResourceSpec, to spec: ResourceSpec, at site: ResourceSite)
        throws(CallFailure) -> ResourceIdentity

    /// Deletes what is left of the resource, also after an interrupted creation or deletion.
    func delete(_ live: LiveResource, _ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure)

    /// The data that a deletion would destroy, such as "3 messages"; nil if there is none.
    func contents(of live: LiveResource, at site: ResourceSite) throws(CallFailure) -> String?

    /// For a resource that counts as deleted, how its owner can still get it back with its data; nil if that is impossible.
    func revival(of identity: ResourceIdentity, at site: ResourceSite) throws(CallFailure) -> String?

    /// The properties in which `live` differs from `spec`, apart from defaults, spelling, secrets and what others may add.
    func drift(of live: LiveResource, from spec: ResourceSpec) -> [String]
}

extension ResourceType {
    package func revival(of identity: ResourceIdentity, at site: ResourceSite) throws(CallFailure) -> String? { nil }
}
