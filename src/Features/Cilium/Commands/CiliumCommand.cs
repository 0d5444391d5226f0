using System.CommandLine;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Manifests;
using Fabric.CommandLine.Output;

namespace Fabric.Cilium;

/// <summary><c>fabric convert cilium</c></summary>
internal sealed class CiliumCommand(CommonOptions common, Kubectl kubectl)
{
    private readonly Option<string[]> _files = new("--filename", "-f")
    {
        Description = "A file or folder with rendered objects or Helm values; - is standard input. Default: the cluster, read with kubectl", HelpName = "PATH",
    };

    private readonly Option<string[]> _variables = new("--var") { Description = "The value of a Flux variable in the files", HelpName = "NAME=VALUE" };

    private readonly Option<string?> _ingressPods = new("--ingress-pods")
    {
        Description = "The pods that replace Cilium's Ingress and Gateway proxy in policies. Without labels: all pods of the namespace",
        HelpName = "NAMESPACE/KEY=VALUE",
    };

    private readonly Option<string?> _folder = new("--output-dir")
    {
        Description = "Write DIR/values.yaml and DIR/objects/, and print only the report. Default: print the objects", HelpName = "DIR",
    };

    private readonly Option<bool> _values = new("--values") { Description = "Print the Helm values instead of the objects" };

    public Command Create()
    {
        var command = new Command("cilium", "Converts Cilium's configuration, pools, BGP, egress gateways and policies, and changes nothing in the cluster. "
            + "Exit code 1: the report names something that is missing, left out, narrowed or to do.") { _files, _variables, _ingressPods, _folder, _values };
        command.SetAction(RunAsync);
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var (folder, printsValues, isVerbose) = (parsed.GetValue(_folder), parsed.GetValue(_values), parsed.GetValue(common.Verbose));
        if (folder is "" || folder is not null && printsValues)
            throw new CommandException(ExitCode.Usage, "--output-dir needs a folder, and gets the values too: leave out --values");
        var ingressPods = parsed.GetValue(_ingressPods) is { } selector ? ParsePods(selector) : null;
        var output = new ConversionOutput();
        var input = await ReadAsync(parsed, output, cancellationToken);
        input.IngressPods = ingressPods;
        CiliumConversion.Run(input, output);
        var report = ConversionReport.Of(input, output);
        if (folder is not null)
            ConvertedFiles.Write(output, folder);
        ProgressLine.End();
        if (folder is not null || common.IsJson(parsed))
        {
            await ResultPrinter.WriteAsync(common, parsed, report, () => CiliumJson.Default.ConversionReport,
                (result, text) => ReportView.Write(result, folder, isVerbose, text));
        }
        else
        {
            await using (var stdout = StdoutStream.Buffered())
                stdout.WriteDocument(printsValues ? ConvertedFiles.Values(output) : ConvertedFiles.Stream(output));
            ReportView.Write(report, null, isVerbose, TextOutput.Stderr);
        }
        return report.IsExact ? ExitCode.Ok : ExitCode.Failure;
    }

    private static Requirement[] ParsePods(string text)
    {
        var parts = text.Split('/', 2);
        var labels = parts.Skip(1).SelectMany(list => list.Split(',')).Select(label => label.Split('=')).ToArray();
        var isNamespace = parts[0].Length > 0 && parts[0].All(letter => char.IsAsciiLetterLower(letter) || char.IsAsciiDigit(letter) || letter == '-');
        return isNamespace && labels.All(label => label is [[_, ..], _])
            ? [Requirement.Equal(PodSelection.NamespaceKey, parts[0]), .. labels.Select(label => Requirement.Equal(label[0], label[1]))]
            : throw new CommandException(ExitCode.Usage, $"--ingress-pods {text}: write a namespace and its pods' labels, as in traefik/app=traefik");
    }

    private async Task<CiliumInput> ReadAsync(ParseResult parsed, ConversionOutput output, CancellationToken cancellationToken)
    {
        var variables = new Dictionary<string, string>();
        foreach (var text in parsed.GetValue(_variables) ?? [])
        {
            var parts = text.Split('=', 2);
            variables[parts[0]] = parts is [{ Length: > 0 }, var value] ? value : throw new CommandException(ExitCode.Usage, $"--var {text}: write NAME=VALUE");
        }
        var files = parsed.GetValue(_files) ?? [];
        var input = files.Length == 0 ? await new ClusterReader(kubectl).ReadAsync(cancellationToken)
            : new FileReader(await new ManifestReader("-f").AddAsync(files, cancellationToken), variables, output).Read();
        if (input.Config.Source is not null || output.Notes.Count > 0 || input.All.Any(o => SourceKinds.IsCiliums(o.Kind))
            || !input.IsCluster && input[SourceKinds.NetworkPolicy].Count > 0)
            return input;
        throw new CommandException(ExitCode.Usage, input.IsCluster
            ? "this cluster has neither the ConfigMap cilium-config nor objects of Cilium. Choose another with --context, or name files with -f"
            : $"{string.Join(", ", files)}: there are neither objects of Cilium nor its Helm values. Leave out -f to read the cluster");
    }
}
