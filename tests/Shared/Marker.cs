namespace Fabric.TestSetup;

/// <summary>Text that a tenant might write, with each kind of character that must not reach a terminal.</summary>
internal static class Marker
{
    public const string Text = "\e[31m\a\r\t\u007f\u0085\u009b\u2028\u2029\u202e\u2066\u200f\nOWNLINE";

    public const string Escaped = @"\u001b[31m\u0007\r\t\u007f\u0085\u009b\u2028\u2029\u202e\u2066\u200f\nOWNLINE";

    public static void AssertHarmless(string output)
    {
        Assert.DoesNotMatch(@"[\p{Cc}\p{Cf}\p{Zl}\p{Zp}-[\n]]", output);
        Assert.DoesNotMatch(@"\n *OWNLINE", output);
    }
}
