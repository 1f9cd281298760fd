import StorePorts

/// The state of a delivery that has moved with its account begins with its former ids, between two bytes that UTF-8 lacks.
private let mark: UInt8 = 0xFE

extension ParkedDelivery {
    package var formerIDs: ArraySlice<UInt8> { state.formerIDs }

    /// Keeps a UTF-8 text with the delivery through all its attempts.
    package mutating func setFormerIDs(_ text: [UInt8]) {
        state = [mark] + text + [mark] + state.dropFirst(state[...].markedFormerIDs.count)
    }
}

extension [UInt8] {
    var formerIDs: ArraySlice<UInt8> { self[...].markedFormerIDs.dropFirst().dropLast() }
}

extension ArraySlice<UInt8> {
    var markedFormerIDs: ArraySlice<UInt8> {
        guard first == mark, let end = dropFirst().firstIndex(of: mark) else { return [] }
        return self[...end]
    }
}
