import AWSWire
import ArgumentParser
import EventModel
import Foundation
import NodeSettings

extension KeyCommand {
    struct Token: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "token",
            abstract: "Print the bearer token of an access key, for webhooks that send CloudEvents and cannot sign.",
            discussion: """
                Reads the access key from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. The token is valid as long as \
                the key, and only for /cloudevents/BUS. Give each sender its own user.
                """
        )

        @Flag(help: "Print the token as JSON.")
        var json: Bool = false

        func run() throws {
            let environment = ProcessInfo.processInfo.environment
            guard let id = environment["AWS_ACCESS_KEY_ID"]?.asSecret,
                let secret = environment["AWS_SECRET_ACCESS_KEY"]?.asSecret,
                !id.isEmpty, !secret.isEmpty
            else {
                throw ValidationError("AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY must be set.")
            }
            let token: String = BearerToken.make(accessKeyID: id, secret: secret, digest: OpenSSLDigest())
            CommandOutput.show(["token": .string(token)], as: [token], isJSON: json)
        }
    }
}
