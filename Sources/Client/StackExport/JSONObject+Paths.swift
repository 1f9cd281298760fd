import EventModel
import SansIO

extension JSONObject {
    /// The values at a path such as `Targets.Arn`. A list stands for each of its elements.
    func values(at path: String) -> [JSONValue] {
        var found: [JSONValue] = [.object(self)]
        for key in path.split(separator: ".") {
            found = found.flatMap { $0.object?[String(key)]?.elements ?? [] }
        }
        return found
    }

    func texts(at paths: [String]) -> [String] { paths.flatMap(values).compactMap(\.string) }

    /// Changes or removes a member in its place.
    mutating func replace(_ key: String, with value: JSONValue?) {
        guard let value, let index = members.firstIndex(where: { $0.key == key }) else {
            self[key] = value
            return
        }
        members[index].value = value
    }
}

extension JSONValue {
    /// The elements of a list, or else the value itself.
    var elements: [JSONValue] { array ?? [self] }

    func field(_ key: String) -> String { object?[key]?.string ?? "" }
}

extension String {
    func containsBytes(of part: String) -> Bool {
        utf8.count >= part.utf8.count && Array(utf8).firstRange(of: Array(part.utf8)) != nil
    }

    /// The texts between the occurrences of a separator, also the empty ones.
    func parts(between separator: String) -> [String] {
        Array(utf8).split(separator: Array(separator.utf8), omittingEmptySubsequences: false)
            .map { (part: ArraySlice<UInt8>) -> String in String(decoding: part, as: UTF8.self) }
    }
}
