import ArgumentParser
import EventModel
import NodeSettings

/// How a source or a destination reaches its MQTT broker. The node validates the values.
struct BrokerOptions: ParsableArguments {
    @Option(help: "The MQTT broker: mqtts://HOST[:PORT], or mqtt://HOST[:PORT] without TLS.")
    var url: String?
    @Option(name: .customLong("protocol"), help: "The MQTT version, 5 (default) or 3.1.1.")
    var version: String?
    @Option(help: "How the broker reads topics: auto (default), standard, rabbitmq or nats.")
    var dialect: String?
    @Option(help: "The MQTT client id. By default one is generated.")
    var clientId: String?
    @Option(help: "The user name at the broker. '' removes it and the password.")
    var username: String?
    @Option(help: "A file with the password at the broker, or - for standard input. '' removes it.")
    var passwordFile: String?
    @Option(help: "A PEM file with the client certificate for the broker. '' removes it and the key.")
    var certificate: String?
    @Option(help: "A PEM file with the key of the client certificate.")
    var key: String?
    @Option(help: "A PEM file with the CAs of the broker's certificate. '' returns to those of the node.")
    var authorities: String?

    /// The fields of a request, with the contents of the files.
    func fields() throws -> JSONObject {
        let texts: KeyValuePairs<String, String?> = [
            "Url": url, "Protocol": version, "Dialect": dialect, "ClientId": clientId, "Username": username,
            "Password": try Self.read(passwordFile, "--password-file"),
            "Certificate": try Self.read(certificate, "--certificate"), "PrivateKey": try Self.read(key, "--key"),
            "Authorities": try Self.read(authorities, "--authorities"),
        ]
        var object = JSONObject()
        for (name, text) in texts { object[name] = text.map(JSONValue.string) }
        return object
    }

    private static func read(_ file: String?, _ option: String) throws -> String? {
        guard let file, !file.isEmpty else { return file }
        let text: String
        do { text = try SecretFile(file).secret } catch {
            throw ValidationError("\(option) \(file) cannot be read: \(error)")
        }
        // An empty text would remove the value.
        guard !text.isEmpty else { throw ValidationError("\(option) \(file) is empty") }
        return text
    }
}
