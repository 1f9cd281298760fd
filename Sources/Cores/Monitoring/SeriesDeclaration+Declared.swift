import Metrics

extension SeriesDeclaration {
    /// All series of `/metrics`.
    public static let declared: [SeriesDeclaration] =
        eventSeries + fleetSeries + encryptionSeries + tenantSeries + storeSeries + listenerSeries + peerSeries
        + gatewaySeries + pollerSeries + memorySeries
        + membershipSeries + offsiteSeries + mqttSeries + keptLetterSeries

    /// The declaration of a series of `/metrics`; nil for an unknown name.
    public static func named(_ name: String) -> SeriesDeclaration? { byName[name] }

    private static let byName = Dictionary(declared.map { ($0.name, $0) }) { first, _ in first }
}
