/// An element of an XML document. Names are local names: namespaces and attributes are not kept.
public struct XMLElement: Equatable, Sendable {
    /// The local name.
    public var name: String
    /// The character data directly inside the element, with references resolved.
    public var text: String = ""
    /// The elements directly inside, in document order.
    public var children: [XMLElement] = []

    /// Whether a body looks like XML rather than JSON or plain text.
    public static func isXML(_ body: [UInt8]) -> Bool { markup(of: body).first == UInt8(ascii: "<") }

    /// Parses a document, and returns a nameless element that contains its root.
    ///
    /// Parsing ends at the first error, at a document type declaration, or below 32 levels. The elements that were complete by
    /// then are returned, so that the code of a truncated error response is still found.
    public static func document(_ body: [UInt8]) -> XMLElement { ExpatParser.parse(markup(of: body)) }

    /// The first descendant of a name, in document order.
    public func first(_ name: String) -> XMLElement? {
        for child in children {
            if let found = child.name == name ? child : child.first(name) { return found }
        }
        return nil
    }

    /// A body without its byte order mark and leading white space.
    private static func markup(of body: [UInt8]) -> ArraySlice<UInt8> {
        body.dropFirst(body.starts(with: [0xEF, 0xBB, 0xBF]) ? 3 : 0).drop { $0 <= 0x20 }
    }
}
