import Delivery

extension RouterSettings {
    /// Why an event may not make another hop (spec: patterns §6.3).
    func hopFailure(_ hops: [String], from bus: BusAddress, to destination: BusAddress) -> DeliveryFailure? {
        guard strictCompatibility else { return loopFailure(hops, to: destination.arn) }
        return strictHopFailure(hops.compactMap(BusAddress.init(arn:)) + [bus], to: destination)
    }

    /// Why an event may not go on to a bus of either kind. `hops` are the buses before the one that it leaves.
    package func loopFailure(_ hops: [String], to destination: @autoclosure () -> String) -> DeliveryFailure? {
        if !hops.isEmpty, hops.contains(destination()) {
            let path = hops.joined(separator: " > ")
            return .permanent("LOOP_DETECTED", "The event has been on \(destination()) before: \(path).")
        }
        guard hops.count < maximumHops else {
            return .permanent("LOOP_DETECTED", "The event has made \(hops.count) hops, the most that are allowed.")
        }
        return nil
    }

    /// EventBridge's own rule: one hop between regions, and one hop within each region.
    private func strictHopFailure(_ path: [BusAddress], to destination: BusAddress) -> DeliveryFailure? {
        var hopsInRegion = 0
        var hopsBetweenRegions = 0
        for (from, to) in zip(path, path.dropFirst()) {
            if from.region == to.region {
                hopsInRegion += 1
            } else {
                hopsBetweenRegions += 1
                hopsInRegion = 0
            }
        }
        let staysInRegion = path.last?.region == destination.region
        if staysInRegion, hopsInRegion > 0 {
            let text = "Events received from another event bus cannot be forwarded to this event bus."
            return .permanent("THIRD_ACCOUNT_HOP_DETECTED", text)
        }
        if !staysInRegion, hopsBetweenRegions > 0 {
            return .permanent("THIRD_REGION_HOP_DETECTED", "Unknown exception.")
        }
        return nil
    }
}
