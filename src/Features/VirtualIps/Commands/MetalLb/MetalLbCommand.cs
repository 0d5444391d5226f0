using System.CommandLine;
using System.Text.Json;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Manifests;
using Fabric.CommandLine.Output;
using Fabric.Messages;

namespace Fabric.VirtualIps;

/// <summary><c>fabric convert metallb</c></summary>
internal sealed class MetalLbCommand(CommonOptions common, Kubectl kubectl)
{
    private static string MetalLbKinds => string.Join(',',
        ["ipaddresspools.metallb.io", "l2advertisements.metallb.io", .. InstalledFeatures.Of<IMetalLbConverter>().SelectMany(f => f.Resources), "namespaces"]);

    private readonly Option<string[]> _files = new("--filename", "-f")
    {
        Description = "A file with MetalLB's objects; - is standard input. Default: the objects in the cluster, read with kubectl", HelpName = "FILE",
    };

    public Command Create()
    {
        var metalLb = new Command("metallb",
            $"Prints Fabric's objects for MetalLB's pools{string.Concat(InstalledFeatures.Of<IMetalLbConverter>().Select(f => f.Description))}, "
            + "and changes nothing. Exit code 1: an object can't be converted, and is omitted.") { _files };
        metalLb.SetAction(RunAsync);
        return metalLb;
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var objects = new List<JsonElement>();
        var files = parsed.GetValue(_files) ?? [];
        if (files.Length == 0)
            objects.AddRange(JsonElement.Parse(await kubectl.ReadAsync(["get", MetalLbKinds, "-A", "-o", "json"], cancellationToken)).GetProperty("items")
                .EnumerateArray());
        var documents = (await new ManifestReader("-f").AddAsync(files, cancellationToken)).Read();
        objects.AddRange(documents.Where(document => document.Kind is not null).Select(document => document.Json));
        var conversion = new MetalLbConversion(objects);
        var pools = conversion.Run();
        ProgressLine.End();
        await using (var output = StdoutStream.Buffered())
            output.WriteDocument(ManifestText.Format(pools, common.IsJson(parsed)));
        foreach (var note in conversion.Warnings.Concat(conversion.Errors))
            ProgressLine.WriteMessage($"fabric: {note}");
        return conversion.Errors.Count == 0 ? ExitCode.Ok : ExitCode.Failure;
    }
}
