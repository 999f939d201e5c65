//! Makes an answer that shows neither on nor off, from the recorded answers for both.
//!
//! No format is known here. The answer for on is taken, and each word in which the answer for off differs is overwritten.
//! A number may have one bit for each plug, so the bits in which the two differ stay as they are for on. A correct agent
//! therefore never reads the result as off.
//!
//! For example, `1011` and `1001` give `1071`, and `ON` and `OFF` give `Unknown`.

use std::ops::Range;

use super::volatile::{changes, is_in_word, pieces};

/// What replaces a state that is a word.
const WORD: &str = "Unknown";
/// The digits that may replace those of a number. Devices tend to use the small ones for further states that mean off.
const DIGITS: [char; 8] = ['7', '8', '9', '6', '5', '4', '3', '2'];

/// Returns the answer for `on` with a third state, or `None` if no word of it stands for the state.
///
/// `on_again` is another answer for on. A word that differs there too is a clock or a counter, and stays.
pub(crate) fn in_bytes(on: &[u8], off: &[u8], on_again: &[u8]) -> Option<Vec<u8>> {
    let third = match [on, off, on_again].map(as_text) {
        [Some(on), Some(off), again] => in_text(on, off, again.unwrap_or(on)).into_bytes(),
        _ => in_frame(on, off, on_again),
    };
    (third != on).then_some(third)
}

/// Returns whether the third state is also a valid mask of bits, which a correct agent has to read as on.
pub(crate) fn may_show_on(on: &[u8], off: &[u8], third: &[u8]) -> bool {
    let [Some(on_text), Some(off_text), Some(third_text)] = [on, off, third].map(as_text) else {
        return on
            .iter()
            .zip(off)
            .zip(third)
            .any(|((on, off), third)| on != third && (on ^ off).count_ones() == 1);
    };
    let [on, off, third] = [on_text, off_text, third_text].map(pieces);
    differing_words(&on, &off).into_iter().any(|(at, other)| {
        let Some(third) = third.get(at).filter(|third| **third != on[at]) else { return false };
        [10, 16].into_iter().any(|radix| match [on[at], off[other], third].map(|it| parse(it, radix)) {
            [Some(on), Some(off), Some(_)] => (on ^ off).count_ones() == 1,
            _ => false,
        })
    })
}

/// Returns a number that is neither of the two.
pub(crate) fn in_number(on: i64, off: i64) -> i64 {
    let is_third = |number: &i64| *number != on && *number != off && keeps_bit([on, off, *number].map(Some));
    (7..=9).chain([on ^ 1, on ^ 2, on ^ 4]).find(is_third).unwrap_or(on)
}

fn as_text(bytes: &[u8]) -> Option<&str> {
    let is_binary = |byte: &u8| *byte < b' ' && !b"\r\n\t\x07\x08\x1b".contains(byte);
    // Telnet may put a NUL after a carriage return.
    let has_binary =
        bytes.iter().enumerate().any(|(at, byte)| is_binary(byte) && !bytes[..at].ends_with(b"\r"));
    std::str::from_utf8(bytes).ok().filter(|_| !has_binary)
}

fn in_frame(on: &[u8], off: &[u8], on_again: &[u8]) -> Vec<u8> {
    let mut third = on.to_vec();
    for (at, (byte, other)) in third.iter_mut().zip(off).enumerate() {
        if byte != other && on_again.get(at).is_none_or(|again| again == byte) {
            *byte ^= 1_u8.checked_shl((*byte ^ other).trailing_ones()).unwrap_or(1);
        }
    }
    third
}

fn in_text(on: &str, off: &str, on_again: &str) -> String {
    let [on, off, on_again] = [on, off, on_again].map(pieces);
    let changing = Vec::from_iter(changes(&on, &on_again).into_iter().flat_map(|(in_on, _)| in_on));

    let mut third = Vec::from_iter(on.iter().map(|piece| (*piece).to_owned()));
    for (at, other) in differing_words(&on, &off).into_iter().filter(|(at, _)| !changing.contains(at)) {
        third[at] = third_word(on[at], off[other]);
    }
    third.concat()
}

/// Returns the positions of each word for on, and of the word for off in its place.
fn differing_words(on: &[&str], off: &[&str]) -> Vec<(usize, usize)> {
    let pairs = changes(on, off)
        .into_iter()
        .flat_map(|(in_on, in_off)| words_in(on, in_on).zip(words_in(off, in_off)));
    pairs.filter(|(at, other)| on[*at] != off[*other]).collect()
}

fn words_in(pieces: &[&str], range: Range<usize>) -> impl Iterator<Item = usize> {
    range.filter(|at| pieces[*at].starts_with(is_in_word))
}

/// Returns a word of the same type as the two, so that the answer stays well-formed.
fn third_word(on: &str, off: &str) -> String {
    if on.parse::<bool>().is_ok() && off.parse::<bool>().is_ok() {
        return "null".to_owned();
    }

    let differs = |(own, other): &(char, char)| own != other;
    let differing = Vec::from_iter(on.chars().zip(off.chars()).filter(differs));
    let is_number =
        |word: &str| word.trim_start_matches("0x").chars().all(|it| it.is_ascii_hexdigit() || it == '.');
    let has_same_length = on.chars().count() == off.chars().count();
    let has_only_digits = differing.iter().all(|(own, other)| own.is_ascii_digit() && other.is_ascii_digit());

    let is_hex = is_number(on) && is_number(off) && !has_only_digits;
    // Any digit would make another valid mask, which a correct agent must read as on.
    if has_same_length && is_hex {
        return overwrite(on, off, 'X');
    }
    if has_same_length && has_only_digits {
        let mut thirds = DIGITS.into_iter().map(|digit| overwrite(on, off, digit));
        let is_third = |third: &String| {
            let keeps_state = |radix| keeps_bit([on, off, third].map(|it| parse(it, radix)));
            third != on && third != off && keeps_state(10) && keeps_state(16)
        };
        return thirds.find(is_third).unwrap_or_else(|| on.to_owned());
    }
    if let (Ok(on), Ok(off)) = (on.parse(), off.parse()) {
        return in_number(on, off).to_string();
    }
    if is_number(on) && is_number(off) {
        // This is a measurement, such as the load.
        return on.to_owned();
    }
    if has_same_length && differing.len() == 1 {
        // There is one letter for each plug.
        let is_free = |letter: &char| {
            ![differing[0].0, differing[0].1].iter().any(|it| it.eq_ignore_ascii_case(letter))
        };
        return overwrite(on, off, ['X', 'Q', 'Z'].into_iter().find(is_free).unwrap_or('X'));
    }
    WORD.to_owned()
}

fn overwrite(on: &str, off: &str, with: char) -> String {
    on.chars().zip(off.chars()).map(|(own, other)| if own == other { own } else { with }).collect()
}

fn parse(word: &str, radix: u32) -> Option<i64> {
    i64::from_str_radix(word.trim_start_matches("0x"), radix).ok()
}

/// Returns whether the third number has the bit of on, if on and off differ in only one bit.
fn keeps_bit(numbers: [Option<i64>; 3]) -> bool {
    let [Some(on), Some(off), Some(third)] = numbers else { return true };
    (on ^ off).count_ones() != 1 || (on ^ third) & (on ^ off) == 0
}

#[cfg(test)]
mod tests {
    use super::*;

    fn third(on: &str, off: &str) -> Option<String> {
        String::from_utf8(in_bytes(on.as_bytes(), off.as_bytes(), on.as_bytes())?).ok()
    }

    #[test]
    fn the_third_state_has_the_type_of_the_other_two() {
        for (on, off, expected) in [
            ("OK,1011,0.42", "OK,1001,0.42", "OK,1071,0.42"),
            (r#"{"on": true}"#, r#"{"on": false}"#, r#"{"on": null}"#),
            ("3 web  On\r\n4 db   On\r\n", "3 web  Off\r\n4 db   On\r\n", "3 web  Unknown\r\n4 db   On\r\n"),
            ("0F", "0B", "0X"),
            ("NNNN", "NFNN", "NXNN"),
            ("power is on", "power is off (standby)", "power is Unknown"),
        ] {
            assert_eq!(third(on, off).as_deref(), Some(expected));
        }
    }

    #[test]
    fn a_mask_of_bits_still_shows_on() {
        for on in 0..=255_i64 {
            for bit in (0..8).map(|place| 1 << place) {
                let off = on ^ bit;
                let decimal = third(&on.to_string(), &off.to_string()).map(|it| parse(&it, 10));
                let hex = third(&format!("{on:02X}"), &format!("{off:02X}"));
                let hex = hex.filter(|it| !it.contains('X')).map(|it| parse(&it, 16));
                let byte = in_frame(&[on as u8], &[off as u8], &[])[0];

                for third in
                    decimal.into_iter().chain(hex).chain([Some(byte.into()), Some(in_number(on, off))])
                {
                    assert_eq!(third.map(|it| it & bit), Some(on & bit), "{on} and {off}");
                }
            }
        }
    }

    #[test]
    fn only_a_third_state_that_is_a_valid_mask_may_show_on() {
        for (on, off, expected) in [
            ("mask=15", "mask=11", true),
            ("mask=0F", "mask=0B", false),
            ("1", "2", false),
            ("On", "Off", false),
        ] {
            let third = third(on, off).unwrap();

            assert_eq!(may_show_on(on.as_bytes(), off.as_bytes(), third.as_bytes()), expected, "{third}");
        }
        assert!(may_show_on(&[1, 0x0f], &[1, 0x0b], &[1, 0x0e]));
    }

    #[test]
    fn a_clock_stays() {
        assert_eq!(in_bytes(b"up 10 on", b"up 20 off", b"up 30 on").as_deref(), Some(&b"up 10 Unknown"[..]));
    }

    #[test]
    fn a_name_that_is_only_missing_has_no_third_state() {
        assert_eq!(third("running: db web\n", "running: db\n"), None);
    }
}
