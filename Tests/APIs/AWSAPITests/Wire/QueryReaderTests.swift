import EventModel
import SansIO
import Testing

@testable import AWSWire

/// The members that form fields stand for (spec: control §1.5).
@Suite struct QueryReaderTests {
    private static let shapes = [
        WireMember("Entries", as: "Entry", .list(.structure([WireMember("Delay", .literal)]))),
        WireMember("Names", .list(.text, isFlattened: false)),
        WireMember("Tags", as: "Tag", .map(.text, key: "Key", value: "Value")),
        WireMember("Limits", .map(.structure([WireMember("Most", .literal)]), isFlattened: false)),
        WireMember("IsOpen", .literal), WireMember("Place", .structure([])),
    ]

    private func read(_ form: String) throws(AWSError) -> String {
        let fields = try FormField.parse(Array(form.utf8)[...], limit: 200)
        return JSONValue.object(try QueryReader.members(fields, Self.shapes)).text
    }

    @Test(arguments: [
        ("", "{}"),
        ("A=1&B=&C", #"{"A":"1","B":"","C":""}"#),
        ("A=1&A=2", #"{"A":"2"}"#),
        ("Entry.1.Id=a&Entry.1.Delay=5&Entry.2.Id=b", #"{"Entries":[{"Id":"a","Delay":5},{"Id":"b"}]}"#),
        ("Entries.1.Id=a", #"{"Entries":[{"Id":"a"}]}"#),
        ("Entry.999999999.Id=z&Entry.10.Id=b&Entry.9.Id=a", #"{"Entries":[{"Id":"a"},{"Id":"b"},{"Id":"z"}]}"#),
        ("Entry=", #"{"Entries":[]}"#),
        ("Names.member.2=b&Names.member.1=a&Names.3=c", #"{"Names":["a","b"]}"#),
        ("Tag.1.Key=k&Tag.1.Value=v&Tag.2.Value=&Tag.2.Key=l", #"{"Tags":{"k":"v","l":""}}"#),
        ("Limits.entry.1.key=k&Limits.entry.1.value.Most=7", #"{"Limits":{"k":{"Most":7}}}"#),
        ("IsOpen=true&Place.City=Ulm&Place.City.Part=1", #"{"IsOpen":true,"Place":{"City":"Ulm"}}"#),
        // What a number should be and is not stays a text, which operations refuse.
        ("IsOpen=maybe", #"{"IsOpen":"maybe"}"#), ("IsOpen=[1]", #"{"IsOpen":"[1]"}"#),
        ("IsOpen=null", #"{"IsOpen":"null"}"#), ("Entry.1.Delay=%2B5", #"{"Entries":[{"Delay":"+5"}]}"#),
        // What fits no member is ignored.
        ("A.1=x&Place=x&Names.member.1.x=y&.=1&..=2&Entry.1=x", #"{"Place":{},"Names":[],"Entries":[{}]}"#),
        ("a%2Eb=1&%41=%zz%&b=%C3%A9", #"{"A":"%zz%","b":"é"}"#), ("a%00=%%41", #"{"a\u0000":"%A"}"#),
    ])
    func formsAreRead(form: String, members: String) throws {
        #expect(try read(form) == members)
    }

    @Test(arguments: [
        ("Entry=x", "Entry must be a list of numbered fields."),
        ("Entry.0.Id=x", "In Entry.0 the last part must be a number from 1 on."),
        ("Entry.01.Id=x", "In Entry.01 the last part must be a number from 1 on."),
        ("Entry.-1.Id=x", "In Entry.-1 the last part must be a number from 1 on."),
        ("Entry.99999999999999999999.Id=x", "In Entry.99999999999999999999 the last part must be a number from 1 on."),
        ("Entry..Id=x", "In Entry. the last part must be a number from 1 on."),
        ("Tag.1.Value=v", "The request must contain the parameter Tag.1.Key."),
        ("Tag.1.Key=k", "The request must contain the parameter Tag.1.Value."),
        ("a=%FF", "The value of the field a is not valid UTF-8."), ("%C3=1", "The name of a field is not valid UTF-8."),
        (String(repeating: "a&", count: 201), "The request has more than 200 fields."),
    ])
    func wrongFormsAreRefused(form: String, text: String) {
        let error = #expect(throws: AWSError.self) { try read(form) }
        #expect(error?.message == text)
    }

    /// The shapes bound the depth, not the client.
    @Test func deepNamesCostNothing() throws {
        let deep = String(repeating: "Entry.1.", count: 100_000)
        #expect(try read("\(deep)Id=x") == #"{"Entries":[{}]}"#)
    }

    /// Any members written as fields are read back; any change of the fields is read or refused.
    @Test func randomFormsAreReadBack() throws {
        let seed: UInt64 = 0x5EED
        var generator = SeededGenerator(seed: seed)
        for round in 0..<2_000 {
            let input = Self.object(Self.shapes, using: &generator)
            var form: [UInt8] = []
            for member in input.members {
                let shape = Self.shapes.first { $0.name == member.key }
                Self.write(member.value, shape?.wireName ?? member.key, shape?.shape ?? .text, to: &form)
            }
            let fields = try FormField.parse(form[...], limit: 2_000)
            #expect(try QueryReader.members(fields, Self.shapes) == input, "seed \(seed), round \(round)")
            for _ in 0..<3 where !form.isEmpty {
                let place = Int.random(in: 0..<form.count, using: &generator)
                form[place] = Array("&=.%1+\u{FF}".utf8).randomElement(using: &generator) ?? 0
            }
            do throws(AWSError) {
                _ = try QueryReader.members(try FormField.parse(form[...], limit: 2_000), Self.shapes)
            } catch {
                #expect([.serialization, .missingParameter].contains(error.kind), "seed \(seed), round \(round)")
            }
        }
    }

    private static func text(using generator: inout SeededGenerator) -> String {
        let letters = Array("aZ0.&=%+ \u{E9}\u{1F68C}\n")
        let count = Int.random(in: 1...6, using: &generator)
        return String((0..<count).compactMap { _ in letters.randomElement(using: &generator) })
    }

    private static func object(_ shapes: [WireMember], using generator: inout SeededGenerator) -> JSONObject {
        var object: JSONObject = ["Plain": .string(text(using: &generator))]
        for member in shapes where Bool.random(using: &generator) {
            object[member.name] = value(member.shape, using: &generator)
        }
        return object
    }

    private static func value(_ shape: WireShape, using generator: inout SeededGenerator) -> JSONValue {
        let count = Int.random(in: 1...12, using: &generator)
        switch shape {
        case .text: return .string(text(using: &generator))
        case .literal: return count > 6 ? .integer(count) : .bool(count > 3)
        case .time: return .integer(count * 86_400)
        case .structure(let members): return .object(object(members, using: &generator))
        case .list(let element, _): return .array((0..<count).map { _ in value(element, using: &generator) })
        case .map(let element, _, _, _):
            let members = (0..<count).map { number in
                JSONObject.Member(key: "k\(number)", value: value(element, using: &generator))
            }
            return .object(JSONObject(members))
        }
    }

    private static func write(_ value: JSONValue, _ name: String, _ shape: WireShape, to form: inout [UInt8]) {
        switch (value, shape) {
        case (.array(let elements), .list(let element, let isFlattened)):
            for (index, value) in elements.enumerated() {
                write(value, "\(name).\(isFlattened ? "" : "member.")\(index + 1)", element, to: &form)
            }
        case (.object(let object), .map(let element, let key, let valueName, let isFlattened)):
            for (index, member) in object.members.enumerated() {
                let place = "\(name).\(isFlattened ? "" : "entry.")\(index + 1)"
                write(.string(member.key), "\(place).\(key)", .text, to: &form)
                write(member.value, "\(place).\(valueName)", element, to: &form)
            }
        case (.object(let object), .structure(let members)):
            for member in object.members {
                let described = members.first { $0.name == member.key }
                write(member.value, "\(name).\(member.key)", described?.shape ?? .text, to: &form)
            }
        default:
            form.append(contentsOf: "&\(name)=".utf8)
            for byte in (value.string ?? value.text).utf8 {
                form.append(contentsOf: "%\(String(byte >> 4, radix: 16))\(String(byte & 15, radix: 16))".utf8)
            }
        }
    }
}
