import EventModel

extension JSONValue {
    /// An integer in the whole range of member ids and log indices.
    var unsigned: UInt64? {
        guard case .number(let text) = self else { return nil }
        return UInt64(text)
    }

    /// The elements of an array; nil unless all of them can be decoded.
    func elements<Element>(_ decode: (JSONValue) -> Element?) -> [Element]? {
        guard let array else { return nil }
        let decoded = array.compactMap(decode)
        return decoded.count == array.count ? decoded : nil
    }
}
