using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Fabric.Actors;
using Fabric.CommandLine.Checks;
using Fabric.CommandLine.Sources;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>Redacts all files of a support bundle with the same pseudonyms, so that logs and objects still match the journals.</summary>
internal sealed partial class BundleRedactor(SupportBundle bundle, Redaction redaction)
{
    /// <summary>Fields that are removed because they can't be redacted reliably: they have free text, or a name embedded in a longer one.</summary>
    private static readonly string[] s_droppedFields = ["annotations", "images", "generateName", "providerID"];

    /// <summary>Fields whose members are labels.</summary>
    private static readonly string[] s_labelFields = ["labels", "matchLabels", "nodeSelector", "selector"];

    /// <summary>The fields of Kubernetes objects whose lower-case values are keywords, and not names.</summary>
    private static readonly string[] s_keywordFields = ["apiVersion", "key", "architecture", "operatingSystem", "finalizers"];

    private static readonly JsonSerializerOptions s_indented = new() { WriteIndented = true };

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        // Journals first: they have the names of deleted pods, which logs still mention.
        foreach (var journal in bundle.NodeFolders.Select(folder => Path.Combine(folder, SupportBundle.JournalFile)).Where(File.Exists))
            await RedactJournalAsync(journal, cancellationToken);
        string[] files = [.. Directory.GetFiles(bundle.Root, "*", SearchOption.AllDirectories)
            .Where(file => !SupportBundle.IsDatabase(Path.GetFileName(file)))];
        // Host names first, so that a node that is named like its host gets the node's pseudonym.
        foreach (var file in files.Where(file => Path.GetDirectoryName(file) == bundle.ClusterFolder))
            LearnHostNames(ReadJson(file));
        foreach (var file in files)
            LearnNames(file);
        foreach (var folder in bundle.NodeFolders)
            redaction.Learn("node", Path.GetFileName(folder));
        foreach (var featureFile in InstalledFeatures.Of<IBundleFile>())
        {
            foreach (var records in bundle.NodeFolders.Select(folder => Path.Combine(folder, featureFile.Name)).Where(File.Exists))
                RedactFile(featureFile, records);
        }
        foreach (var file in files)
        {
            var redacted = Path.Combine(bundle.ScratchFolder, "redacted");
            if (ReadJson(file) is { } json)
                await File.WriteAllTextAsync(redacted, Redact(json, "", TextRuleOf(file))!.ToJsonString(s_indented), cancellationToken);
            else
                await File.WriteAllLinesAsync(redacted, File.ReadLines(file).Select(RedactLine), cancellationToken);
            File.Move(redacted, file, overwrite: true);
        }
        foreach (var folder in bundle.NodeFolders)
            Directory.Move(folder, Path.Combine(Path.GetDirectoryName(folder)!, redaction.Learn("node", Path.GetFileName(folder))));
    }

    /// <summary>The agents' files and Fabric's own objects have lower-case keywords, such as the values of options.</summary>
    private Func<string, string> TextRuleOf(string file) =>
        Path.GetDirectoryName(file) == bundle.ClusterFolder && !Path.GetFileName(file).StartsWith(ClusterCollector.OwnObjectsPrefix, StringComparison.Ordinal)
            ? redaction.RedactField
            : redaction.Redact;

    /// <summary>Redacts the text between escape sequences, whose letters and digits would hide a name or an address that follows them.</summary>
    private string RedactLine(string line) => string.Concat(EscapeSequence().Split(line).Select((part, i) => i % 2 == 0 ? redaction.Redact(part) : part));

    [GeneratedRegex(@"(\\(?:n|r|t|u[0-9a-fA-F]{4}))")]
    private static partial Regex EscapeSequence();

    private async Task RedactJournalAsync(string journal, CancellationToken cancellationToken)
    {
        var folder = Path.Combine(bundle.ScratchFolder, "journal");
        var unredacted = Path.Combine(Directory.CreateDirectory(folder).FullName, SupportBundle.JournalFile);
        File.Move(journal, unredacted);
        try
        {
            await using var history = await NodeHistory.OpenAsync(await JournalBundle.UnpackAsync(unredacted, folder, cancellationToken), cancellationToken);
            await JournalBundle.ExportAsync(history, journal, null, null, redaction, cancellationToken);
        }
        catch (Exception e) when (e is HistoryException or JournalException)
        {
            bundle.ReportMissing(Path.GetFileName(Path.GetDirectoryName(journal))!, $"its journal can't be redacted, and is omitted: {e.Message}");
            bundle.WriteMissing();
        }
        Directory.Delete(folder, recursive: true);
    }

    private void RedactFile(IBundleFile featureFile, string records)
    {
        var unredacted = Path.Combine(bundle.ScratchFolder, featureFile.Name);
        File.Move(records, unredacted);
        try
        {
            featureFile.Copy(unredacted, records, DateTimeOffset.UnixEpoch, redaction);
        }
        catch (JournalException e)
        {
            bundle.ReportMissing(Path.GetFileName(Path.GetDirectoryName(records))!,
                $"its {featureFile.Contents} can't be redacted, and are omitted: {e.Message}");
            bundle.WriteMissing();
        }
        featureFile.Delete(unredacted);
    }

    private void LearnNames(string file)
    {
        if (Path.GetFileName(file) == ClusterCollector.PodsFile)
        {
            foreach (var columns in File.ReadLines(file).Skip(1).Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
                .Where(c => c.Length > 1))
            {
                redaction.Learn("ns", columns[0]);
                redaction.Learn("pod", columns[1]);
            }
        }
        foreach (var item in (ReadJson(file) as JsonObject)?["items"] as JsonArray ?? [])
        {
            if ((string?)item?["kind"] is { } kind && (string?)item["metadata"]?["name"] is { } name)
                redaction.LearnObject(kind, name);
        }
    }

    /// <summary>Assigns pseudonyms to the DNS names of Nodes, load balancers and ExternalName Services. They often reveal object names and domains.</summary>
    private void LearnHostNames(JsonNode? node)
    {
        foreach (var item in node as JsonArray ?? [])
            LearnHostNames(item);
        foreach (var (key, value) in node as JsonObject ?? [])
        {
            if (value?.GetValueKind() != JsonValueKind.String)
                LearnHostNames(value);
            else if (key is "hostname" or "externalName" or "kubernetes.io/hostname"
                || key == "address" && $"{node!["type"]}" is "Hostname" or "InternalDNS" or "ExternalDNS")
                redaction.Learn("host", $"{value}");
        }
    }

    /// <summary>Redacts each JSON string separately, so that a pod named like a field leaves the JSON intact.</summary>
    /// <param name="field">The name of the field that contains the JSON node or its list.</param>
    private JsonNode? Redact(JsonNode? node, string field, Func<string, string> redactText) => node switch
    {
        JsonObject members => new JsonObject(members.Where(m => !s_droppedFields.Contains(m.Key))
            .Select(m => KeyValuePair.Create(RedactKey(m.Key, field), RedactMember(m, members, field, redactText)))),
        JsonArray items => new JsonArray([.. items.Select(item => Redact(item, field, redactText))]),
        JsonValue value when value.TryGetValue(out string? text) => s_keywordFields.Contains(field) ? redaction.RedactKeywords(text) : redactText(text),
        _ => node?.DeepClone(),
    };

    private JsonNode? RedactMember(KeyValuePair<string, JsonNode?> member, JsonObject parent, string field, Func<string, string> redactText)
    {
        if (s_labelFields.Contains(field) && member.Value is JsonValue label)
            return RedactLabel(member.Key, $"{label}");

        // A requirement in a label selector's matchExpressions.
        if (member is { Key: "values", Value: JsonArray values } && parent["key"] is JsonValue key)
            return new JsonArray([.. values.Select(value => RedactLabel($"{key}", $"{value}"))]);

        return Redact(member.Value, member.Key, redactText);
    }

    /// <summary>Keeps keys made only of letters, which are API field names, except in labels and ConfigMap data, where users choose the keys.</summary>
    private string RedactKey(string key, string field)
    {
        if (field == "data")
            return redaction.Redact(key);
        return key.All(char.IsAsciiLetter) && !s_labelFields.Contains(field) ? key : redaction.RedactKeywords(key);
    }

    /// <summary>Redacts a label's value. A label that repeats an object's name gets that object's pseudonym.</summary>
    private JsonNode RedactLabel(string key, string value) => key switch
    {
        "kubernetes.io/metadata.name" => redaction.Learn("ns", value),
        "kubernetes.io/service-name" => redaction.Learn("service", value),
        "kubernetes.io/hostname" => redaction.RedactField(value),
        _ => redaction.RedactLabel(value),
    };

    private static JsonNode? ReadJson(string file)
    {
        if (Path.GetExtension(file) != ".json")
            return null;
        try
        {
            return JsonNode.Parse(File.ReadAllBytes(file));
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
