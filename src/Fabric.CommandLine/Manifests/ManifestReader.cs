using System.Globalization;
using System.Text.Json;
using Fabric.CommandLine.Sources;
using Fabric.Kubernetes;

namespace Fabric.CommandLine.Manifests;

/// <summary>A document of a file, or an item of a List. It need not be a Kubernetes object.</summary>
/// <param name="File">As the user would write it.</param>
/// <param name="Number">The document's position in the file, from 1.</param>
/// <param name="IsNamed">Whether the user has named the file, rather than a folder that has it.</param>
/// <param name="Template">For a rendered chart, the template that Helm names in a comment.</param>
public sealed record ManifestDocument(string File, int Number, JsonElement Json, bool IsNamed, string? Template = null)
{
    public string Place => string.Create(CultureInfo.InvariantCulture, $"{File}, document {Number}");

    public string? Kind => Json.TextAt("kind");

    public string? ApiVersion => Json.TextAt("apiVersion");

    public string Group => ApiVersion?.Split('/') is [var group, _] ? group : "";
}

/// <summary>Reads all of an input as <c>kubectl apply -R -f</c> would, or refuses it. Its limits hold for all files together.</summary>
/// <param name="option">The option that names the files, for error messages.</param>
public sealed class ManifestReader(string option)
{
    public const string StandardInput = "-";

    /// <summary>Large charts have some hundred.</summary>
    public const int MaxObjects = 100_000;

    private const int MaxErrors = 20, MaxErrorLength = 1000, MaxTemplateLength = 300;
    private const string SourceComment = "# Source: ";

    private readonly List<ManifestDocument> _documents = [];
    private readonly List<string> _errors = [];
    private readonly ManifestFiles _files = new();

    /// <summary>Also for YAML that the objects have in their fields.</summary>
    public YamlBudget Budget { get; } = new();

    /// <summary>The named files and folders that have no document, as when a renderer has failed in a pipe.</summary>
    public List<string> EmptyNames { get; } = [];

    /// <summary>Whether it is refused, and further errors would not be shown.</summary>
    public bool IsFinished => _errors.Count > MaxErrors || Budget.IsExceeded || _documents.Count > MaxObjects;

    /// <param name="names">Files, folders, or <see cref="StandardInput"/>.</param>
    public async Task<ManifestReader> AddAsync(IEnumerable<string> names, CancellationToken cancellationToken)
    {
        foreach (var name in names.TakeWhile(_ => !IsFinished))
        {
            var current = name;
            try
            {
                var before = _documents.Count;
                foreach (var file in FilesOf(name).TakeWhile(_ => !IsFinished))
                    Add(file, await YamlObjects.ReadTextAsync(current = file.Path, cancellationToken), isNamed: file.Path == name);
                if (_documents.Count == before)
                    EmptyNames.Add(NameOf(name));
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException or ArgumentException)
            {
                Refuse($"{option} {current}: {e.Message}");
            }
        }
        return this;
    }

    /// <summary>Adds a file that has been read already.</summary>
    public ManifestReader Add(string file, string text)
    {
        var before = _documents.Count;
        if (Renderers.RefusalOfFile(file) is { } refusal)
            _files.Unrendered.Add(refusal);
        else
            Add(new FoundFile(file, IsHidden: false), text, isNamed: true);
        if (_documents.Count == before)
            EmptyNames.Add(file);
        return this;
    }

    public void Refuse(string error)
    {
        if (_errors.Count <= MaxErrors)
            _errors.Add(error.Length > MaxErrorLength ? $"{error[..MaxErrorLength]}…" : error);
    }

    /// <summary>The documents in their order.</summary>
    /// <exception cref="CommandException">A part of the input can't be read. The message lists the errors.</exception>
    public IReadOnlyList<ManifestDocument> Read()
    {
        // The errors in a renderer's files would only distract.
        var unrendered = _files.Unrendered.Concat(_documents.Select(d => Renderers.RefusalOfObject(d.File, d.Json, _files.Folders)).OfType<string>())
            .Take(MaxErrors + 1).ToList();
        if (unrendered.Count > 0)
            _errors.Clear();
        unrendered.ForEach(Refuse);
        ThrowIfRefused();
        return _documents;
    }

    /// <exception cref="CommandException">There is an error.</exception>
    public void ThrowIfRefused()
    {
        if (_errors.Count > 0)
            throw new CommandException(ExitCode.Usage, [.. _errors.Take(MaxErrors), .. _errors.Skip(MaxErrors).Select(_ => "there are more errors")]);
    }

    /// <summary>The template of each document of a rendered chart, with the line from which it applies.</summary>
    private static Queue<(long Line, string? Template)> HelmTemplatesOf(string text)
    {
        var (templates, number, current) = (new Queue<(long, string?)>(), 0L, (string?)null);
        if (!text.Contains(SourceComment, StringComparison.Ordinal))
            return templates;
        foreach (var line in text.AsSpan().EnumerateLines())
        {
            number++;
            if (line.StartsWith(SourceComment, StringComparison.Ordinal) && line.Length <= MaxTemplateLength && current is null)
                templates.Enqueue((number, current = line[SourceComment.Length..].Trim().ToString()));
            else if (line.StartsWith("---", StringComparison.Ordinal) && current is not null)
                templates.Enqueue((number, current = null));
        }
        return templates;
    }

    private static string NameOf(string file) => file == StandardInput ? "standard input" : file;

    private static string HintFor(string text) => text.Contains("{{", StringComparison.Ordinal) ? ". If it is a template, render it first"
        : text.Contains("\n\t", StringComparison.Ordinal) ? ". Indent with spaces, not with tabs" : "";

    private List<FoundFile> FilesOf(string name)
    {
        if (name.Contains("://", StringComparison.Ordinal))
            throw new IOException("URLs are not read: download the file, or pipe it to -f -");
        if (Directory.Exists(name))
            return _files.In(name);
        if (Renderers.RefusalOfFile(name) is not { } refusal)
            return [new FoundFile(name, IsHidden: false)];
        _files.Unrendered.Add(refusal);
        return [];
    }

    private void Add(FoundFile found, string text, bool isNamed)
    {
        var file = NameOf(found.Path);
        try
        {
            // Hidden files are mostly the settings of other programs, such as a CI workflow.
            if (found.IsHidden && !text.Contains("apiVersion", StringComparison.Ordinal))
            {
                Budget.AddText(text.Length);
                return;
            }
            var (templates, template) = (HelmTemplatesOf(text), (string?)null);
            foreach (var (number, json, line) in YamlObjects.ReadDocuments(text, Budget).TakeWhile(_ => !IsFinished))
            {
                while (templates.TryPeek(out var next) && next.Line <= line)
                    template = templates.Dequeue().Template;
                var document = new ManifestDocument(file, number, json, isNamed, template);
                if (!found.IsHidden || document is { Kind: not null, ApiVersion: not null })
                    Add(document);
            }
        }
        catch (FormatException e)
        {
            Refuse($"{file}, {e.Message.TrimEnd('.')}{(Budget.IsExceeded ? "" : HintFor(text))}");
        }
    }

    private void Add(ManifestDocument document)
    {
        var isMeantAsObject = (document.Json.At("metadata") ?? document.Json.At("items")) is not null && (document.Kind ?? document.ApiVersion) is not null;
        if (isMeantAsObject && (document.Kind is null || document.ApiVersion is null))
            Refuse($"{document.Place}: {(document.Kind is null ? "kind" : "apiVersion")} is missing: add it, and check its spelling and indentation");
        _documents.Add(document);
        if (_documents.Count > MaxObjects)
            Refuse(string.Create(CultureInfo.InvariantCulture, $"{option}: there are more than {MaxObjects:n0} objects: pass a part at a time"));
    }
}
