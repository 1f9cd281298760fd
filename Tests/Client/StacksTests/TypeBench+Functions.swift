import EventModel
import SansIO
import StackCalls
import StackResources

extension TypeBench {
    static let trust = """
        {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"sts:AssumeRole",
         "Principal":{"Service":"lambda.amazonaws.com"}}]}
        """

    static func allowing(_ action: String) -> String {
        #"{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"\#(action)","Resource":"*"}]}"#
    }

    /// A document as a JSON string.
    static func quoted(_ document: String) -> String { JSONValue.string(document).text }

    /// A bench for a type of IAM, Lambda, Logs or KMS. Its node has the roles `r` and `r2`, and what else the type refers to.
    static func furnished(_ type: String) throws -> TypeBench {
        var bench = try TypeBench(type)
        bench.someIdentity = nil
        bench.scene.code.files = ["one": "1", "two": "2"]
        for name in ["r", "r2"] {
            try bench.call(.iam, "CreateRole", #"{"RoleName":"\#(name)","AssumeRolePolicyDocument":\#(quoted(trust))}"#)
        }
        if type.hasPrefix("IAM") {
            try bench.call(.iam, "CreateUser", #"{"UserName":"u"}"#)
            try bench.call(.iam, "CreateGroup", #"{"GroupName":"g"}"#)
        }
        if type.hasPrefix("Lambda") { try bench.addFunction() }
        if type.hasPrefix("Logs") { try bench.addLogs() }
        return bench
    }

    /// The function `f`, with the versions 1 and 2 and the alias `live`.
    private func addFunction() throws {
        let policy = "arn:aws:iam::aws:policy/AmazonSQSFullAccess"
        try call(.iam, "AttachRolePolicy", #"{"RoleName":"r","PolicyArn":"\#(policy)"}"#)
        let function = """
            {"FunctionName":"f","Role":"$ROLE","Runtime":"python3.12","Handler":"a.b","Publish":true,"Code":{"ZipFile":"AAAA"}}
            """
        try call(.lambda, "CreateFunction", function)
        try call(.lambda, "UpdateFunctionCode", #"{"FunctionName":"f","ZipFile":"BBBB","Publish":true}"#)
        try call(.lambda, "CreateAlias", #"{"FunctionName":"f","Name":"live","FunctionVersion":"2"}"#)
    }

    /// The groups `g` and `g2`, the source `s` and the destination `d`.
    private func addLogs() throws {
        for name in ["g", "g2"] { try call(.logs, "CreateLogGroup", #"{"logGroupName":"\#(name)"}"#) }
        let source = #"{"name":"s","resourceArn":"$EVENTS:event-bus/bus","logType":"INFO_LOGS"}"#
        try call(.logs, "PutDeliverySource", source)
        let destination = """
            {"name":"d","deliveryDestinationConfiguration":
             {"destinationResourceArn":"arn:aws:logs:us-east-1:111122223333:log-group:g"}}
            """
        try call(.logs, "PutDeliveryDestination", destination)
    }

    func newKey() throws -> String {
        try call(.kms, "CreateKey", "{}")["KeyMetadata"]?.object?["Arn"]?.string ?? ""
    }
}
