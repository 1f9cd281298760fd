import EventModel
import Router
import ServiceKit

extension Endpoints {
    /// Changes the settings of an API destination, and completes with the new ones. They apply to each call that begins later.
    package func changeSettings(
        of key: ResourceKey,
        _ change: @escaping (inout DestinationSettings) -> Void,
        completion: @escaping (Result<DestinationSettings, CatalogError>) -> Void
    ) {
        destinations.put(
            key,
            { current throws(CatalogError) in
                guard var destination: APIDestination = current else { throw .missing(key) }
                change(&destination.settings)
                return destination
            },
            completion: { completion($0.map(\.settings)) }
        )
    }

    /// The settings of those API destinations of an account that have any.
    package func settings(of account: AccountID) -> [DestinationSettings] {
        destinations.keys(of: account).compactMap { destinations[$0]?.settings }.filter { !$0.isDefault }
    }
}
