using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Unicode;
using Fabric.Messages;
using Fabric.Messages.Cni;
using static Fabric.Agent.CniSpec.ConfigurationReader;

namespace Fabric.Agent.CniSpec;

/// <summary>Parses one call from bytes into a <see cref="CniRequest"/>. Every failure names its cause.</summary>
internal sealed class CniRequestParser(CniRequestFrame frame, CorrelationId correlation, IEnumerable<ConfigurationReader> readers)
{
    private const string ValidAttachmentsKey = "cni.dev/valid-attachments";

    private string _version = "";

    public CniParseResult Parse()
    {
        // Read the version first, although the environment is checked before it: errors are written in that version.
        _version = TopLevelJson.String(frame.Stdin.Span, "cniVersion") ?? "";
        if (CniEnvironment.Validate(frame.Command, frame.ContainerId, frame.NetNsPath, frame.IfName, frame.Path) is { } fault)
            return Fail(CniErrors.InvalidEnvironment(fault, correlation));
        if (Command() is not { } command)
            return Fail(CniErrors.InvalidEnvironment("CNI_COMMAND VERSION is answered by the binary", correlation));
        if (command is CniCommand.Add or CniCommand.Check && frame.NetNs != CniNetNs.Attached)
            return Fail(CniErrors.InvalidEnvironment($"CNI_NETNS '{frame.NetNsPath}' can't be opened", correlation));
        if (CniArgs.Parse(frame.Args, out var argsFault, podOnly: IsTeardown(command)) is not { } args)
            return Fail(CniErrors.InvalidEnvironment(argsFault, correlation));
        if (!Utf8.IsValid(frame.Stdin.Span))
            return Fail(CniErrors.Undecodable("the network configuration", "it is not UTF-8", correlation));
        try
        {
            using var document = JsonDocument.Parse(frame.Stdin);
            if (document.RootElement.ValueKind != JsonValueKind.Object)
                return Fail(CniErrors.Undecodable("the network configuration", "it is not a JSON object", correlation));
            return Parse(command, args, document.RootElement);
        }
        catch (JsonException e)
        {
            return Fail(CniErrors.Undecodable("the network configuration", CniJson.SyntaxFault(e), correlation));
        }
        catch (InvalidOperationException e)
        {
            // A string with half of an escaped surrogate pair is valid JSON, but not valid text.
            return Fail(CniErrors.Undecodable("the network configuration", e.Message, correlation));
        }
        catch (CniJsonException e)
        {
            return Fail(CniErrors.InvalidConfiguration(e.Key, e.Value, e.Rule, correlation));
        }
    }

    private CniCommand? Command() => frame.Command switch
    {
        "ADD" => CniCommand.Add,
        "DEL" => CniCommand.Del,
        "CHECK" => CniCommand.Check,
        "GC" => CniCommand.Gc,
        "STATUS" => CniCommand.Status,
        _ => null,
    };

    private CniParseResult Fail(CniError error) => new CniParseResult.Failed(error, _version);

    private CniParseResult Parse(CniCommand command, CniArgs args, JsonElement json)
    {
        if (Version(json) is not { } version)
            return Fail(CniErrors.IncompatibleVersion(_version.Length > 0 ? _version : CniJson.Strings(json, "cniVersions")[^1], correlation));
        _version = version;
        var configuration = Configuration(command, args, json);
        if (command == CniCommand.Check && configuration.PrevResult is null)
            throw new CniJsonException("prevResult", null, "the result of this attachment's ADD");
        AttachmentId? attachment = command is CniCommand.Add or CniCommand.Del or CniCommand.Check
            ? new AttachmentId(new ContainerId(frame.ContainerId), new InterfaceName(frame.IfName))
            : null;
        var valid = command == CniCommand.Gc ? ValidAttachments(json) : [];
        return new CniParseResult.Parsed(new CniRequest(
            command, attachment, frame.NetNsPath, frame.NetNs, args, configuration, valid, frame.Path, correlation));
    }

    /// <summary>
    /// The version to answer in. The runtime has chosen cniVersion, so it applies if it is supported. Otherwise the highest supported entry of cniVersions
    /// applies. A configuration with neither predates versioning, as k-vswitch's does.
    /// </summary>
    private static string? Version(JsonElement json)
    {
        var version = CniJson.String(json, "cniVersion");
        if (CniProtocol.IsSupported(version))
            return version;
        var others = CniJson.Strings(json, "cniVersions");
        return CniProtocol.SupportedVersions.ToArray().LastOrDefault(others.Contains)
            ?? (version.Length == 0 && others.IsEmpty ? CniProtocol.DefaultCniVersion : null);
    }

    private CniConfiguration Configuration(CniCommand command, CniArgs args, JsonElement json)
    {
        var name = CniJson.Member(json, "name") ?? throw new CniJsonException("name", null, "the network's name");
        if (NetworkName.Validate(CniJson.Text(name, "name")) is not null)
            throw CniJson.Invalid("name", name, "letters, digits, '_', '.' and '-', at most 255, a letter or digit first");
        var type = CniJson.String(json, "type");
        if (type.Length == 0)
            throw new CniJsonException("type", CniJson.Member(json, "type")?.GetRawText(), "the plugin's file name");
        var runtime = ReadOrDefault(command, () => CniJson.Object(json, "runtimeConfig"), null);
        var cniArgs = ReadOrDefault(command, () => CniJson.Object(json, "args") is { } argsJson ? CniJson.Object(argsJson, "cni", "args.") : null, null);
        var reader = readers.FirstOrDefault(r => r.Serves(type)) ?? Default;
        return reader.Read(new ConfigurationInput(frame, command, args, _version, new NetworkName(name.GetString()!), type, json, runtime, cniArgs));
    }

    /// <summary>
    /// The attachments to keep. A missing key is refused: read as an empty list, it would delete every pod's interface. Runtimes written in Go may
    /// write <c>null</c> for an empty list (CRI-O on a node without pods).
    /// </summary>
    private static ImmutableArray<AttachmentId> ValidAttachments(JsonElement json)
    {
        if (!json.TryGetProperty(ValidAttachmentsKey, out var list) || list.ValueKind is not (JsonValueKind.Array or JsonValueKind.Null))
        {
            throw new CniJsonException(ValidAttachmentsKey, list.ValueKind == JsonValueKind.Undefined ? null : list.GetRawText(),
                "the list of the attachments to keep, [] for none");
        }
        if (list.ValueKind == JsonValueKind.Null)
            return [];
        return [.. list.EnumerateArray().Select(item =>
        {
            if (item.ValueKind != JsonValueKind.Object
                || !ContainerId.TryParse(CniJson.String(item, "containerID", ValidAttachmentsKey + "."), null, out var container)
                || !InterfaceName.TryParse(CniJson.String(item, "ifname", ValidAttachmentsKey + "."), null, out var name))
                throw CniJson.Invalid(ValidAttachmentsKey, item, "a list of {\"containerID\": …, \"ifname\": …}");
            return new AttachmentId(container, name);
        })];
    }
}

/// <summary>Which MAC addresses a pod may ask for.</summary>
public static class MacRule
{
    public const string Text = "a unicast MAC address like 02:00:00:00:00:01";

    public static bool TryParse(string text, out MacAddress mac) =>
        MacAddress.TryParse(text, null, out mac) && !mac.IsMulticast && mac.Bits != 0;
}
