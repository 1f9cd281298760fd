import ArgumentParser
import EventModel
import Foundation
import Rollouts
import TestSupport
import Testing

@testable import Enrollment
@testable import NodeSettings
@testable import TextFiles
@testable import busbar

struct SecretFileTests {
    private func folder(with content: Data) throws -> String {
        let folder = try TemporaryFolders.make("busbar-secret-file").path
        try content.write(to: URL(fileURLWithPath: "\(folder)/till"))
        return folder
    }

    private func fleet(_ settings: String) throws -> NodeConfiguration.Fleet {
        let node = try #require(
            try YAMLText.compose("{seeds: ['centre:7443'], fleet: {manage: [sources], \(settings)}}")
        )
        let reader = ConfigurationReader(node, path: "uplink", problems: .init(folder: FileFolder(of: "/node.yaml")))
        return try #require(UplinkReader.uplink(reader)?.fleet)
    }

    @Test(arguments: ["a b", "a b\n", "a b  \n", "\u{FEFF} a b\t\r\n\r\n", "a b\u{A0}"])
    func templatesAndCommandsReadTheSameSecret(content: String) throws {
        let folder = try folder(with: Data(content.utf8))
        #expect(try fleet("secrets: \(folder)").secret("till").get().text == "a b")
        #expect(try BrokerOptions.parse(["--password-file", "\(folder)/till"]).fields()["Password"] == "a b")
        #expect(try SourceSecretOption.parse(["--secret-file", "\(folder)/till"]).read() == "a b")
    }

    @Test func anEdgeCanKeepTheSpaces() throws {
        let folder = try folder(with: Data(" a b \r\n".utf8))
        #expect(try fleet("secrets: \(folder)").secret("till").get().untrimmed == " a b ")
        #expect(try fleet("secrets: \(folder), trimSecrets: false").secret("till").get().text == " a b ")
    }

    @Test(arguments: [[0xFF, 0xFE, 0x61, 0x00], [0xFE, 0xFF, 0x00, 0x61]] as [[UInt8]])
    func anEdgeReadsASecretInUTF16(bytes: [UInt8]) throws {
        #expect(try fleet("secrets: \(try folder(with: Data(bytes)))").secret("till").get().text == "a")
    }

    @Test func anEdgeNamesTheEncodingOfASecret() throws {
        let folder = try folder(with: Data([0x61, 0xFC]))
        let fleet = try fleet("secrets: \(folder)")
        let cause = "it is not text in UTF-8, or in UTF-16 with a byte-order mark: save it as UTF-8"
        #expect(throws: TemplateError(line: nil, "the edge cannot read the file \(folder)/till: \(cause)")) {
            try fleet.secret("till").get()
        }
        #expect(throws: TemplateError(line: nil, "it cannot be read: \(cause)")) {
            try TemplateFile.read("\(folder)/till") { _ in }
        }
    }
}
