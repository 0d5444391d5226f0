using System.Diagnostics;
using System.Text.RegularExpressions;

namespace Fabric.Tidy;

/// <summary>Rules about shell scripts, which nothing compiles.</summary>
public sealed partial class ScriptTests
{
    /// <summary>Scripts that are older than the rule that scripts pass shellcheck. This list does not grow.</summary>
    private static readonly HashSet<string> s_exemptFromShellcheck =
    [
        ".ci/run", "packaging/kubectl_complete-fabric", "packaging/postinst", "packaging/postrm", "packaging/prerm", "scripts/image.sh",
        "scripts/install-dependencies.sh", "scripts/lint.sh", "scripts/oci.sh", "scripts/ovs-image.sh", "scripts/package.sh",
        "scripts/profile.sh", "scripts/programs.sh", "scripts/soak.sh", "scripts/step", "scripts/step.sh", "scripts/target.sh",
        "scripts/upgrade.sh",
    ];

    private readonly Findings _findings = new();

    [Fact]
    public async Task Every_shell_script_parses()
    {
        foreach (var file in Tree.Texts)
        {
            if (ShellOf(file) is { } shell && await ComplaintOfAsync(shell, "-n", file.Path) is { } complaint)
                _findings.Add(file, 1, $"{shell} -n says: {complaint}");
        }
        _findings.AssertNone();
    }

    [Fact]
    public async Task Shell_scripts_pass_shellcheck()
    {
        foreach (var file in Tree.Texts.Where(file => !s_exemptFromShellcheck.Contains(file.Path)))
        {
            if (ShellOf(file) is { } shell
                && await ComplaintOfAsync("shellcheck", "--norc", "--external-sources", "--format=gcc", $"--shell={shell}", file.Path) is { } complaint)
                _findings.Add(file, 1, $"shellcheck says:\n{complaint}");
        }
        _findings.AssertNone();
    }

    [SkippableFact]
    public async Task Workflows_pass_actionlint()
    {
        using var install = Process.Start(new ProcessStartInfo(Path.Combine(Tree.Root, "scripts", "install-actionlint.sh")) { RedirectStandardOutput = true })!;
        var actionlint = (await install.StandardOutput.ReadToEndAsync()).Trim();
        await install.WaitForExitAsync();
        Assert.Equal(0, install.ExitCode);
        Skip.If(actionlint.Length == 0, "micromamba is missing, so actionlint can't be installed");

        Assert.Null(await ComplaintOfAsync(actionlint, Directory.GetFiles(Path.Combine(Tree.Root, ".github", "workflows"))));
    }

    [Fact]
    public void Every_script_that_is_exempt_from_shellcheck_exists() => Assert.Empty(s_exemptFromShellcheck.Except(Tree.Texts.Select(file => file.Path)));

    [Fact]
    public void What_names_its_interpreter_can_be_run()
    {
        foreach (var file in Tree.Texts.Where(file => file.Text.StartsWith("#!/", StringComparison.Ordinal)))
        {
            if (OperatingSystem.IsLinux() && !File.GetUnixFileMode(file.FullPath).HasFlag(UnixFileMode.UserExecute))
                _findings.Add(file, 1, "begins with #! and is not executable: git update-index --chmod=+x " + file.Path);
        }
        _findings.AssertNone();
    }

    /// <summary>The shell that runs the file; null if it is no shell script.</summary>
    private static string? ShellOf(SourceFile file) => Shell().Match(file.Text) is { Success: true } match ? match.Groups["shell"].Value
        : file.Path.EndsWith(".sh", StringComparison.Ordinal) ? "bash"
        : null;

    /// <summary>The output of a checker that fails; null if it succeeds.</summary>
    private static async Task<string?> ComplaintOfAsync(string program, params string[] arguments)
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        using var process = Process.Start(
            new ProcessStartInfo(program, arguments) { WorkingDirectory = Tree.Root, RedirectStandardOutput = true, RedirectStandardError = true })!;
        var output = await Task.WhenAll(process.StandardOutput.ReadToEndAsync(deadline.Token), process.StandardError.ReadToEndAsync(deadline.Token));
        await process.WaitForExitAsync(deadline.Token);
        return process.ExitCode == 0 ? null : string.Concat(output).Trim();
    }

    [GeneratedRegex(@"\A#!\s*(/usr/bin/env\s+|/usr/bin/|/bin/)(?<shell>bash|sh)\b")]
    private static partial Regex Shell();
}
