/// What S3 reports to EventBridge for an event name of a classic notification (spec: webhooks §2).
enum ObjectChange: Equatable {
    case created(reason: String)
    case deleted(isMarker: Bool, byLifecycle: Bool)
    case tagsAdded, tagsDeleted, aclUpdated
    case restoreInitiated, restoreCompleted, restoreExpired
    case storageClassChanged, accessTierChanged

    /// By event name without `s3:`. All other names, such as those of reads and of replication, make no event.
    static let named: [String: ObjectChange] = [
        "ObjectCreated:Put": .created(reason: "PutObject"),
        "ObjectCreated:Post": .created(reason: "POST Object"),
        "ObjectCreated:Copy": .created(reason: "CopyObject"),
        "ObjectCreated:CompleteMultipartUpload": .created(reason: "CompleteMultipartUpload"),
        "ObjectRemoved:Delete": .deleted(isMarker: false, byLifecycle: false),
        "ObjectRemoved:DeleteMarkerCreated": .deleted(isMarker: true, byLifecycle: false),
        "LifecycleExpiration:Delete": .deleted(isMarker: false, byLifecycle: true),
        "LifecycleExpiration:DeleteMarkerCreated": .deleted(isMarker: true, byLifecycle: true),
        "ObjectTagging:Put": .tagsAdded,
        "ObjectTagging:Delete": .tagsDeleted,
        "ObjectAcl:Put": .aclUpdated,
        "ObjectRestore:Post": .restoreInitiated,
        "ObjectRestore:Completed": .restoreCompleted,
        "ObjectRestore:Delete": .restoreExpired,
        "LifecycleTransition": .storageClassChanged,
        "IntelligentTiering": .accessTierChanged,
        // MinIO
        "ObjectCreated:PutTagging": .tagsAdded,
        "ObjectCreated:DeleteTagging": .tagsDeleted,
        "ObjectRemoved:DeleteAllVersions": .deleted(isMarker: false, byLifecycle: false),
        "LifecycleDelMarkerExpiration:Delete": .deleted(isMarker: false, byLifecycle: true),
        "ObjectTransition:Complete": .storageClassChanged,
        // Ceph, whose releases differ in the spelling
        "ObjectLifecycle:Expiration:Current": .deleted(isMarker: false, byLifecycle: true),
        "ObjectLifecycle:Expiration:Noncurrent": .deleted(isMarker: false, byLifecycle: true),
        "ObjectLifecycle:Expiration:NonCurrent": .deleted(isMarker: false, byLifecycle: true),
        "ObjectLifecycle:Expiration:DeleteMarker": .deleted(isMarker: false, byLifecycle: true),
        "ObjectLifecycle:Transition:Current": .storageClassChanged,
        "ObjectLifecycle:Transition:Noncurrent": .storageClassChanged,
        "ObjectLifecycle:Transition:NonCurrent": .storageClassChanged,
    ]

    var detailType: String {
        switch self {
        case .created: "Object Created"
        case .deleted: "Object Deleted"
        case .tagsAdded: "Object Tags Added"
        case .tagsDeleted: "Object Tags Deleted"
        case .aclUpdated: "Object ACL Updated"
        case .restoreInitiated: "Object Restore Initiated"
        case .restoreCompleted: "Object Restore Completed"
        case .restoreExpired: "Object Restore Expired"
        case .storageClassChanged: "Object Storage Class Changed"
        case .accessTierChanged: "Object Access Tier Changed"
        }
    }

    /// Whether the store acts by itself, without a client.
    var isAutomatic: Bool {
        switch self {
        case .deleted(_, true), .restoreCompleted, .restoreExpired, .storageClassChanged, .accessTierChanged: true
        default: false
        }
    }

    var hasSize: Bool {
        switch self {
        case .created, .restoreInitiated, .restoreCompleted, .storageClassChanged, .accessTierChanged: true
        default: false
        }
    }
}
