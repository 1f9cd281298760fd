import ServiceKit

extension StoredTable {
    package static let ofIAM: [StoredTable] = [
        StoredTable(FormerName.self),
        StoredTable(IAMAccessKey.self),
        StoredTable(IAMIdentity.self),
        StoredTable(ManagedPolicy.self),
        StoredTable(OIDCProvider.self),
        StoredTable(PlaceholderList.self),
    ]
}
