import EventModel
import KeyManagement
import Router
import SansIO
import Testing

@Suite struct KeyServiceTests {
    private let scene = KeyScene()
    private var id: String { "'KeyId':'\(scene.key)'" }

    private func encrypt(_ context: String = "", plaintext: String = "AAAA") -> String {
        let output = scene.kms("Encrypt", "'Plaintext':'\(plaintext)','EncryptionContext':{\(context)}")
        return "'CiphertextBlob':'\(output["CiphertextBlob"]?.string ?? "")'"
    }

    @Test func aCiphertextIsBoundToItsKeyAndContext() {
        let largest = Base64.encode(Array(repeating: 1, count: 4_096))
        let blob = encrypt("'a':'bc','d':''", plaintext: largest)
        scene.kms("RotateKeyOnDemand")
        let context = "EncryptionContext':{'d':'','a':'bc'}"
        #expect(scene.root("kms:Decrypt", "\(blob),'\(context)")["Plaintext"]?.string == largest)
        for other in ["", "'ab':'c','d':''", "'a':'bc'"] {
            #expect(scene.code("kms:Decrypt", "\(blob),'EncryptionContext':{\(other)}") == "InvalidCiphertextException")
        }
        let second = scene.newKey()
        #expect(scene.code("kms:Decrypt", "\(blob),'\(context),'KeyId':'\(second)'") == "IncorrectKeyException")
        let moved = scene.root("kms:ReEncrypt", "\(blob),'Source\(context),'DestinationKeyId':'\(second)'")
        let opened = scene.root("kms:Decrypt", "'CiphertextBlob':'\(moved["CiphertextBlob"]?.string ?? "")'")
        #expect(opened["KeyId"]?.string == second && opened["Plaintext"]?.string == largest)
    }

    @Test func noAlteredCiphertextOpens() throws {
        let text = Array(
            try #require(scene.kms("GenerateDataKey", "'KeySpec':'AES_256'")["CiphertextBlob"]?.string).utf8
        )
        let bytes = Base64.decode(text.span) ?? []
        try #require(bytes.count > 32)
        var random = SeededGenerator(seed: 46)
        for index in bytes.indices {
            var flipped = bytes
            flipped[index] ^= UInt8.random(in: 1...255, using: &random)
            for altered in [flipped, Array(bytes[..<index])] {
                #expect(
                    scene.code("kms:Decrypt", "'CiphertextBlob':'\(Base64.encode(altered))'").hasSuffix("Exception")
                )
            }
        }
    }

    @Test func theAPIDoesNotOpenWhatTheNodeStores() throws {
        let wrapped = try #require(scene.base.router.keys.wrap([1], under: scene.key, context: []))
        #expect(
            scene.code("kms:Decrypt", "'CiphertextBlob':'\(Base64.encode(wrapped))'") == "InvalidCiphertextException"
        )
    }

    @Test func theStateDecidesAboutUse() {
        let blob = encrypt()
        scene.root("kms:CreateAlias", "'AliasName':'alias/k','TargetKeyId':'\(scene.key)'")
        scene.kms("ScheduleKeyDeletion")
        scene.pass(seconds: 120)
        for name in ["Decrypt", "EnableKey", "DisableKey", "ScheduleKeyDeletion", "RotateKeyOnDemand"] {
            #expect(scene.code("kms:\(name)", "\(id),\(blob)") == "KMSInvalidStateException")
        }
        scene.kms("CancelKeyDeletion")
        #expect(scene.code("kms:Decrypt", blob) == "DisabledException")
        scene.kms("EnableKey")
        #expect(scene.code("kms:Decrypt", blob) == "")
        scene.deleteKey()
        #expect(scene.code("kms:Decrypt", blob) == "NotFoundException")
        #expect(scene.root("kms:ListAliases", "")["Aliases"]?.array == [])
    }

    @Test func onlyAnEnabledKeyRotates() {
        let material = { scene.base.router.keys[arn: scene.key]?.object["material"]?.array?.count }
        scene.kms("EnableKeyRotation", "'RotationPeriodInDays':90")
        scene.kms("DisableKey")
        scene.edit { $0.rotation?.since = .zero }
        scene.pass(seconds: 180)
        #expect(material() == 1)
        scene.kms("EnableKey")
        scene.pass(seconds: 180)
        #expect(material() == 2)
        for _ in 0..<25 { scene.kms("RotateKeyOnDemand") }
        #expect(scene.code("kms:RotateKeyOnDemand", id) == "LimitExceededException")
    }

    @Test func nobodyHasAccessUnlessTheKeyPolicySaysSo() throws {
        scene.base.permit("{'Effect':'Allow','Action':'sqs:*','Resource':'*'}")
        #expect(scene.code("kms:DescribeKey", id, asRoot: false) == "AccessDeniedException")
        let policy = KeyScene.policy("'Principal':{'AWS':'\(scene.base.alice)'},'Action':'kms:DescribeKey'")
        #expect(scene.code("kms:PutKeyPolicy", "\(id),\(policy)") == "MalformedPolicyDocumentException")
        #expect(scene.code("kms:CreateKey", policy) == "MalformedPolicyDocumentException")
        scene.kms("PutKeyPolicy", "\(policy),'BypassPolicyLockoutSafetyCheck':true")
        #expect(scene.code("kms:DescribeKey", id, asRoot: false) == "")
        #expect(scene.code("kms:DescribeKey", id) == "AccessDeniedException")
        scene.base.deny(nil)
        #expect(scene.code("kms:DisableKey", id, asRoot: false) == "AccessDeniedException")
        #expect(try !scene.base.explain("kms:DisableKey", scene.key))
    }

    @Test func conditionsSeeTheServiceAndTheContext() {
        let values =
            "'kms:ViaService':'sqs.us-east-1.amazonaws.com','kms:CallerAccount':'\(DenyScene.account)',"
            + "'kms:EncryptionContext:aws:sqs:arn':'\(scene.base.arn("sqs", "K"))'"
        let use = "'Principal':'*','Action':'kms:*','Condition':{'StringEquals':{\(values)}}"
        scene.kms("PutKeyPolicy", KeyScene.policy(KeyScene.owner.replacing("kms:*", with: "kms:Put*"), use))
        for (queue, code) in [("K", ""), ("dead", "KmsAccessDenied")] {
            scene.bindQueue(queue, to: scene.key)
            #expect(scene.code("sqs:SendMessage", "'QueueUrl':'\(queue)','MessageBody':'m'") == code)
        }
    }

    @Test func badRequestsHaveTheirErrors() {
        scene.root("kms:CreateAlias", "'AliasName':'alias/k','TargetKeyId':'\(scene.key)'")
        let foreign = scene.key.replacing(DenyScene.account, with: "444455556666")
        for (name, fields, code) in [
            ("CreateKey", "'KeySpec':'RSA_2048'", "UnsupportedOperation"),
            ("CreateKey", "'MultiRegion':true", "UnsupportedOperation"),
            ("CreateKey", "'Policy':'{'", "MalformedPolicyDocument"),
            ("CreateKey", "'Tags':[{'TagKey':'aws:a','TagValue':''}]", "Tag"),
            ("CreateAlias", "'AliasName':'alias/k','TargetKeyId':'\(scene.key)'", "AlreadyExists"),
            ("CreateAlias", "'AliasName':'alias/aws/sqs'", "InvalidAliasName"),
            ("UpdateAlias", "'AliasName':'alias/x','TargetKeyId':'\(scene.key)'", "NotFound"),
            ("DisableKey", "'KeyId':'alias/k'", "InvalidArn"), ("DescribeKey", "'KeyId':'arn:x'", "InvalidArn"),
            ("DescribeKey", "'KeyId':'\(foreign)'", "AccessDenied"), ("ListKeys", "'Marker':'x'", "InvalidMarker"),
            ("ScheduleKeyDeletion", "\(id),'PendingWindowInDays':6", "Validation"),
            ("GenerateDataKey", id, "Validation"), ("Encrypt", "\(id),'Plaintext':'?'", "Validation"),
            ("Encrypt", "\(id),'Plaintext':'AAAA','DryRun':true", "DryRunOperation"),
        ] {
            #expect(scene.code("kms:\(name)", fields) == "\(code)Exception", "\(name) \(fields)")
        }
    }

    @Test func listsHavePages() {
        _ = scene.newKey()
        let first = scene.root("kms:ListKeys", "'Limit':1")
        let second = scene.root("kms:ListKeys", "'Marker':'\(first["NextMarker"]?.string ?? "")'")
        #expect(second["Truncated"] == false && second["Keys"]?.array?.count == 1 && first["Keys"] != second["Keys"])
    }
}
